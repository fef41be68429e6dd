#include <fmt/core.h>

#include <algorithm>
#include <cmath>
#include <iterator>
#include <limits>

#include "txn/coprocessor/blacklist.h"
#include "txn/coprocessor/columns.h"
#include "txn/coprocessor/functions.h"
#include "txn/coprocessor/support.h"

// Comparisons, arithmetic, logic and choices.

namespace orrery::cop {

Status OutOfRange(const Expression& call, const char* type, Context& context) {
  return context.Fail(SqlError::kOutOfRange, std::string(type) + " value is out of range in '" + call.ToString() + "'");
}

Result<Value> Finite(const Expression& call, double real, Context& context) {
  return std::isfinite(real) ? Result<Value>(Value::Real(real)) : OutOfRange(call, "DOUBLE", context);
}

Result<Value> DecimalResult(const Expression& call, const Decimal& result, Context& context) {
  if (result.whole() > Decimal::kDigitsMax) return OutOfRange(call, "DECIMAL", context);
  if (!result.fits())
    return Unsupported("a DECIMAL result longer than nine words of nine digits in '" + call.ToString() + "'");
  return Value::OfDecimal(context.Keep(result.Encode()));
}

namespace {

/// Of two converted arguments. Strings compare under the call's collation, or else under that of an argument.
Result<int> CompareArguments(const Expression& call, Value a, Value b, Context& context) {
  if (a.kind != Value::Kind::kBytes) return Compare(a, b);
  const int32_t declared = call.declared().collation;
  if (declared >= 0 && a.collation < 0 && b.collation < 0 && CollationOf(a.collation) != CollationOf(b.collation)) {
    return Unsupported("a comparison of strings with different collations");
  }
  a.collation = b.collation = declared < 0 ? declared : std::min(a.collation, b.collation);
  ORRERY_ASSIGN_OR_RETURN(a, ToSortKey(a, context));
  ORRERY_ASSIGN_OR_RETURN(b, ToSortKey(b, context));
  return Compare(a, b);
}

// Comparisons.

enum class Relation : uint8_t { kLess, kLessOrEqual, kGreater, kGreaterOrEqual, kEqual, kUnequal };

template <Relation kRelation>
Result<Value> Holds(const Expression& call, const Value& a, const Value& b, Context& context) {
  ORRERY_ASSIGN_OR_RETURN(const int order, CompareArguments(call, a, b, context));
  switch (kRelation) {
    case Relation::kLess: return Value::Bool(order < 0);
    case Relation::kLessOrEqual: return Value::Bool(order <= 0);
    case Relation::kGreater: return Value::Bool(order > 0);
    case Relation::kGreaterOrEqual: return Value::Bool(order >= 0);
    case Relation::kEqual: return Value::Bool(order == 0);
    case Relation::kUnequal: return Value::Bool(order != 0);
  }
}

template <Convert kConvert, Relation kRelation>
constexpr Signature::Evaluate kCompared = &OfTwo<kConvert, &Holds<kRelation>>;

template <Convert kConvert>
Result<Value> NullSafeEqual(const Expression& call, const Row& row, Context& context) {
  ORRERY_ASSIGN_OR_RETURN(const Value a, Argument<kConvert>(call, 0, row, context));
  ORRERY_ASSIGN_OR_RETURN(const Value b, Argument<kConvert>(call, 1, row, context));
  if (a.null() || b.null()) return Value::Bool(a.null() == b.null());
  return Holds<Relation::kEqual>(call, a, b, context);
}

Result<Value> CompareJson(const Expression&, const Row&, Context&) {
  return Unsupported("a comparison of JSON");
}

// Arithmetic.

/// A YEAR is unsigned, which only the call's type tells.
bool EitherUnsigned(const Expression& call, const Value& a, const Value& b) {
  return call.declared().is_unsigned || a.kind == Value::Kind::kUnsigned || b.kind == Value::Kind::kUnsigned;
}

/// Any two integers fit into 128 bits, and so do their sum and difference.
using Wide = __int128;
Wide WideOf(const Value& value) {
  return value.kind == Value::Kind::kUnsigned ? Wide(value.whole) : Wide(value.integer);
}

/// As a BIGINT, unsigned if one of the arguments is.
Result<Value> Narrow(const Expression& call, Wide wide, bool is_unsigned, Context& context) {
  const Wide least = is_unsigned ? Wide(0) : Wide(INT64_MIN);
  const Wide greatest = is_unsigned ? Wide(UINT64_MAX) : Wide(INT64_MAX);
  if (wide < least || wide > greatest) return OutOfRange(call, is_unsigned ? "BIGINT UNSIGNED" : "BIGINT", context);
  return is_unsigned ? Value::Unsigned(static_cast<uint64_t>(wide)) : Value::Int(static_cast<int64_t>(wide));
}

Result<Value> PlusInt(const Expression& call, const Value& a, const Value& b, Context& context) {
  return Narrow(call, WideOf(a) + WideOf(b), EitherUnsigned(call, a, b), context);
}
Result<Value> MinusInt(const Expression& call, const Value& a, const Value& b, Context& context) {
  return Narrow(call, WideOf(a) - WideOf(b), EitherUnsigned(call, a, b) && !context.subtracts_signed(), context);
}
Result<Value> MultiplyInt(const Expression& call, const Value& a, const Value& b, Context& context) {
  if (WideOf(a) > INT64_MAX && WideOf(b) > INT64_MAX) return OutOfRange(call, "BIGINT UNSIGNED", context);
  return Narrow(call, WideOf(a) * WideOf(b), EitherUnsigned(call, a, b), context);
}

/// TiDB counts it as out of range, too, if what lies beyond the greatest DOUBLE would be rounded away.
Result<Value> AddReal(const Expression& call, double a, double b, Context& context) {
  constexpr double kMax = std::numeric_limits<double>::max();
  const bool beyond = a > 0 ? b > kMax - a : b < -kMax - a;
  return beyond ? OutOfRange(call, "DOUBLE", context) : Finite(call, a + b, context);
}
Result<Value> PlusReal(const Expression& call, const Value& a, const Value& b, Context& context) {
  return AddReal(call, a.real, b.real, context);
}
Result<Value> MinusReal(const Expression& call, const Value& a, const Value& b, Context& context) {
  return AddReal(call, a.real, -b.real, context);
}
Result<Value> MultiplyReal(const Expression& call, const Value& a, const Value& b, Context& context) {
  return Finite(call, a.real * b.real, context);
}
Result<Value> DivideReal(const Expression& call, const Value& a, const Value& b, Context& context) {
  if (b.real != 0) return Finite(call, a.real / b.real, context);
  ORRERY_RETURN_IF_ERROR(context.DividedByZero());
  return Value();
}

template <Decimal (*kOf)(const Decimal&, const Decimal&)>
Result<Value> OfDecimals(const Expression& call, const Value& a, const Value& b, Context& context) {
  return DecimalResult(call, kOf(Decimal::Decode(a.bytes), Decimal::Decode(b.bytes)), context);
}
/// TiDB keeps four words of a product's fraction; beyond them, SQL servers disagree on what is dropped.
Result<Value> MultiplyDecimal(const Expression& call, const Value& a, const Value& b, Context& context) {
  constexpr int kKeptDigits = 36;
  const Decimal product = Multiply(Decimal::Decode(a.bytes), Decimal::Decode(b.bytes));
  if (product.fraction() <= Decimal::kFractionMax) return DecimalResult(call, product, context);
  const int needed = product.Shortest().fraction();
  if (needed > kKeptDigits)
    return Unsupported("a DECIMAL product with more than 36 fractional digits in '" + call.ToString() + "'");
  return DecimalResult(call, product.WithFraction(std::max(needed, Decimal::kFractionMax)), context);
}
Result<Value> DivideDecimal(const Expression& call, const Value& a, const Value& b, Context& context) {
  const Decimal divisor = Decimal::Decode(b.bytes);
  if (divisor.zero()) {
    ORRERY_RETURN_IF_ERROR(context.DividedByZero());
    return Value();
  }
  const Decimal dividend = Decimal::Decode(a.bytes);
  if (std::max(dividend.fraction(), divisor.fraction()) > Decimal::kFractionMax) {
    return Unsupported("a DECIMAL division of operands with more than 30 fractional digits in '" + call.ToString() +
                       "'");
  }
  Decimal quotient = Divide(dividend, divisor, context.session().div_precision_increment);
  const int declared = std::min(call.declared().fraction, Decimal::kFractionMax);
  if (declared > (quotient.zero() ? 0 : quotient.fraction())) quotient = quotient.WithFraction(declared);
  return DecimalResult(call, quotient, context);
}

/// A cast between numbers. Refused where the target type would change the value.
template <Convert kConvert>
Result<Value> Cast(const Expression& call, const Row& row, Context& context) {
  ORRERY_ASSIGN_OR_RETURN(const Value value, Argument<kConvert>(call, 0, row, context));
  if (value.null()) return value;
  const Expression::Declared& type = call.declared();
  if (type.is_unsigned && Compare(value, Value::Int(0)) < 0)
    return Unsupported("a CAST of a negative number to UNSIGNED");
  if (value.kind != Value::Kind::kDecimal || type.length <= 0 || type.fraction < 0) return value;
  const Decimal number = Decimal::Decode(value.bytes).Shortest();
  if (type.fraction > Decimal::kFractionMax || number.fraction() > type.fraction ||
      number.whole() > type.length - type.fraction) {
    return Unsupported(fmt::format("a CAST of {} to DECIMAL({}, {})", number.ToString(), type.length, type.fraction));
  }
  return DecimalResult(call, number.WithFraction(type.fraction), context);
}

// Logic.

/// `kDecides`: the truth of one argument that settles the matter whatever the other says.
template <bool kDecides>
Result<Value> Logical(const Expression& call, const Row& row, Context& context) {
  ORRERY_ASSIGN_OR_RETURN(const Value a, Argument<&ToTruth>(call, 0, row, context));
  if (!a.null() && (a.integer != 0) == kDecides) return a;
  ORRERY_ASSIGN_OR_RETURN(const Value b, Argument<&ToTruth>(call, 1, row, context));
  if (!b.null() && (b.integer != 0) == kDecides) return b;
  return a.null() ? a : b;
}

Result<Value> Not(const Expression& call, const Row& row, Context& context) {
  ORRERY_ASSIGN_OR_RETURN(const Value value, Argument<&ToTruth>(call, 0, row, context));
  return value.null() ? value : Value::Bool(value.integer == 0);
}

Result<Value> ExclusiveOr(const Expression&, const Value& a, const Value& b, Context&) {
  return Value::Bool(a.integer != b.integer);
}

template <bool kTruth>
Result<Value> Is(const Expression& call, const Row& row, Context& context) {
  ORRERY_ASSIGN_OR_RETURN(const Value value, Argument<&ToTruth>(call, 0, row, context));
  return Value::Bool(!value.null() && (value.integer != 0) == kTruth);
}

Result<Value> IsNull(const Expression& call, const Row& row, Context& context) {
  ORRERY_ASSIGN_OR_RETURN(const Value value, Argument<&AsIs>(call, 0, row, context));
  return Value::Bool(value.null());
}

/// Null if it is not among the others, but one of them is null.
template <Convert kConvert>
Result<Value> In(const Expression& call, const Row& row, Context& context) {
  ORRERY_ASSIGN_OR_RETURN(const Value wanted, Argument<kConvert>(call, 0, row, context));
  if (wanted.null()) return wanted;
  bool met_null = false;
  for (size_t i = 1; i < call.arguments().size(); ++i) {
    ORRERY_ASSIGN_OR_RETURN(const Value value, Argument<kConvert>(call, i, row, context));
    met_null |= value.null();
    if (value.null()) continue;
    ORRERY_ASSIGN_OR_RETURN(const int order, CompareArguments(call, wanted, value, context));
    if (order == 0) return Value::Bool(true);
  }
  return met_null ? Value() : Value::Bool(false);
}

// Choices.

/// Also IFNULL.
template <Convert kConvert>
Result<Value> Coalesce(const Expression& call, const Row& row, Context& context) {
  for (size_t i = 0; i < call.arguments().size(); ++i) {
    Result<Value> value = Argument<kConvert>(call, i, row, context);
    if (!value.ok() || !value->null()) return value;
  }
  return Value();
}

/// Pairs of a condition and a result, and perhaps a last result. Also IF.
template <Convert kConvert>
Result<Value> Case(const Expression& call, const Row& row, Context& context) {
  size_t i = 0;
  for (; i + 1 < call.arguments().size(); i += 2) {
    ORRERY_ASSIGN_OR_RETURN(const Value condition, Argument<&ToTruth>(call, i, row, context));
    if (!condition.null() && condition.integer != 0) return Argument<kConvert>(call, i + 1, row, context);
  }
  return i < call.arguments().size() ? Argument<kConvert>(call, i, row, context) : Value();
}

/// A TIMESTAMP stays in UTC only if the choice is declared as one.
template <Signature::Evaluate kChoose>
Result<Value> ChooseTime(const Expression& call, const Row& row, Context& context) {
  ORRERY_ASSIGN_OR_RETURN(const Value value, kChoose(call, row, context));
  const bool stays = value.subtype == Value::Subtype::kTimestamp &&
                     call.declared().type == static_cast<int32_t>(ColumnType::kTimestamp);
  return stays ? value : ToDatetime(value, context);
}

/// By number. Times and durations are stored as numbers that compare as they do.
constexpr Signature kSignatures[] = {
    {2, "CAST", 1, 0, &Cast<&ToReal>},
    {4, "CAST", 1, 0, &Cast<&ToDecimal>},
    {21, "CAST", 1, 0, &Cast<&ToReal>},
    {100, "<", 2, 0, kCompared<&ToInteger, Relation::kLess>},
    {101, "<", 2, 0, kCompared<&ToReal, Relation::kLess>},
    {102, "<", 2, 0, kCompared<&ToDecimal, Relation::kLess>},
    {103, "<", 2, 0, kCompared<&ToText, Relation::kLess>},
    {104, "<", 2, 0, kCompared<&ToDatetime, Relation::kLess>},
    {105, "<", 2, 0, kCompared<&ToDuration, Relation::kLess>},
    {106, "<", 2, 0, &CompareJson},
    {110, "<=", 2, 0, kCompared<&ToInteger, Relation::kLessOrEqual>},
    {111, "<=", 2, 0, kCompared<&ToReal, Relation::kLessOrEqual>},
    {112, "<=", 2, 0, kCompared<&ToDecimal, Relation::kLessOrEqual>},
    {113, "<=", 2, 0, kCompared<&ToText, Relation::kLessOrEqual>},
    {114, "<=", 2, 0, kCompared<&ToDatetime, Relation::kLessOrEqual>},
    {115, "<=", 2, 0, kCompared<&ToDuration, Relation::kLessOrEqual>},
    {116, "<=", 2, 0, &CompareJson},
    {120, ">", 2, 0, kCompared<&ToInteger, Relation::kGreater>},
    {121, ">", 2, 0, kCompared<&ToReal, Relation::kGreater>},
    {122, ">", 2, 0, kCompared<&ToDecimal, Relation::kGreater>},
    {123, ">", 2, 0, kCompared<&ToText, Relation::kGreater>},
    {124, ">", 2, 0, kCompared<&ToDatetime, Relation::kGreater>},
    {125, ">", 2, 0, kCompared<&ToDuration, Relation::kGreater>},
    {126, ">", 2, 0, &CompareJson},
    {130, ">=", 2, 0, kCompared<&ToInteger, Relation::kGreaterOrEqual>},
    {131, ">=", 2, 0, kCompared<&ToReal, Relation::kGreaterOrEqual>},
    {132, ">=", 2, 0, kCompared<&ToDecimal, Relation::kGreaterOrEqual>},
    {133, ">=", 2, 0, kCompared<&ToText, Relation::kGreaterOrEqual>},
    {134, ">=", 2, 0, kCompared<&ToDatetime, Relation::kGreaterOrEqual>},
    {135, ">=", 2, 0, kCompared<&ToDuration, Relation::kGreaterOrEqual>},
    {136, ">=", 2, 0, &CompareJson},
    {140, "=", 2, 0, kCompared<&ToInteger, Relation::kEqual>},
    {141, "=", 2, 0, kCompared<&ToReal, Relation::kEqual>},
    {142, "=", 2, 0, kCompared<&ToDecimal, Relation::kEqual>},
    {143, "=", 2, 0, kCompared<&ToText, Relation::kEqual>},
    {144, "=", 2, 0, kCompared<&ToDatetime, Relation::kEqual>},
    {145, "=", 2, 0, kCompared<&ToDuration, Relation::kEqual>},
    {146, "=", 2, 0, &CompareJson},
    {150, "!=", 2, 0, kCompared<&ToInteger, Relation::kUnequal>},
    {151, "!=", 2, 0, kCompared<&ToReal, Relation::kUnequal>},
    {152, "!=", 2, 0, kCompared<&ToDecimal, Relation::kUnequal>},
    {153, "!=", 2, 0, kCompared<&ToText, Relation::kUnequal>},
    {154, "!=", 2, 0, kCompared<&ToDatetime, Relation::kUnequal>},
    {155, "!=", 2, 0, kCompared<&ToDuration, Relation::kUnequal>},
    {156, "!=", 2, 0, &CompareJson},
    {160, "<=>", 2, 0, &NullSafeEqual<&ToInteger>},
    {161, "<=>", 2, 0, &NullSafeEqual<&ToReal>},
    {162, "<=>", 2, 0, &NullSafeEqual<&ToDecimal>},
    {163, "<=>", 2, 0, &NullSafeEqual<&ToText>},
    {164, "<=>", 2, 0, &NullSafeEqual<&ToDatetime>},
    {165, "<=>", 2, 0, &NullSafeEqual<&ToDuration>},
    {166, "<=>", 2, 0, &CompareJson},
    {200, "+", 2, 0, &OfTwo<&ToReal, &PlusReal>},
    {201, "+", 2, 0, &OfTwo<&ToDecimal, &OfDecimals<&Add>>},
    {203, "+", 2, 0, &OfTwo<&ToInteger, &PlusInt>},
    {204, "-", 2, 0, &OfTwo<&ToReal, &MinusReal>},
    {205, "-", 2, 0, &OfTwo<&ToDecimal, &OfDecimals<&Subtract>>},
    {207, "-", 2, 0, &OfTwo<&ToInteger, &MinusInt>},
    {208, "*", 2, 0, &OfTwo<&ToReal, &MultiplyReal>},
    {209, "*", 2, 0, &OfTwo<&ToDecimal, &MultiplyDecimal>},
    {210, "*", 2, 0, &OfTwo<&ToInteger, &MultiplyInt>},
    {211, "/", 2, 0, &OfTwo<&ToReal, &DivideReal>},
    {212, "/", 2, 0, &OfTwo<&ToDecimal, &DivideDecimal>},
    {218, "*", 2, 0, &OfTwo<&ToInteger, &MultiplyInt>},
    {3101, "AND", 2, 0, &Logical<false>},
    {3102, "OR", 2, 0, &Logical<true>},
    {3103, "XOR", 2, 0, &OfTwo<&ToTruth, &ExclusiveOr>},
    {3104, "NOT", 1, 0, &Not},
    {3105, "NOT", 1, 0, &Not},
    {3106, "NOT", 1, 0, &Not},
    {3111, "ISNULL", 1, 0, &IsNull},
    {3112, "ISNULL", 1, 0, &IsNull},
    {3113, "ISNULL", 1, 0, &IsNull},
    {3114, "ISNULL", 1, 0, &IsNull},
    {3115, "ISNULL", 1, 0, &IsNull},
    {3116, "ISNULL", 1, 0, &IsNull},
    {3117, "ISNULL", 1, 0, &IsNull},
    {3122, "ISTRUE", 1, 0, &Is<true>},
    {3123, "ISTRUE", 1, 0, &Is<true>},
    {3124, "ISTRUE", 1, 0, &Is<true>},
    {3125, "ISFALSE", 1, 0, &Is<false>},
    {3126, "ISFALSE", 1, 0, &Is<false>},
    {3127, "ISFALSE", 1, 0, &Is<false>},
    {4001, "IN", 1, kAnyNumber, &In<&ToInteger>},
    {4002, "IN", 1, kAnyNumber, &In<&ToReal>},
    {4003, "IN", 1, kAnyNumber, &In<&ToDecimal>},
    {4004, "IN", 1, kAnyNumber, &In<&ToText>},
    {4005, "IN", 1, kAnyNumber, &In<&ToDatetime>},
    {4006, "IN", 1, kAnyNumber, &In<&ToDuration>},
    {4007, "IN", 1, kAnyNumber, &CompareJson},
    {4101, "IFNULL", 2, 0, &Coalesce<&ToInteger>},
    {4102, "IFNULL", 2, 0, &Coalesce<&ToReal>},
    {4103, "IFNULL", 2, 0, &Coalesce<&ToDecimal>},
    {4104, "IFNULL", 2, 0, &Coalesce<&ToText>},
    {4105, "IFNULL", 2, 0, &ChooseTime<&Coalesce<&AsIs>>},
    {4106, "IFNULL", 2, 0, &Coalesce<&ToDuration>},
    {4107, "IF", 3, 0, &Case<&ToInteger>},
    {4108, "IF", 3, 0, &Case<&ToReal>},
    {4109, "IF", 3, 0, &Case<&ToDecimal>},
    {4110, "IF", 3, 0, &Case<&ToText>},
    {4111, "IF", 3, 0, &ChooseTime<&Case<&AsIs>>},
    {4112, "IF", 3, 0, &Case<&ToDuration>},
    {4113, "IFNULL", 2, 0, &Coalesce<&AsIs>},
    {4114, "IF", 3, 0, &Case<&AsIs>},
    {4201, "COALESCE", 1, kAnyNumber, &Coalesce<&ToInteger>},
    {4202, "COALESCE", 1, kAnyNumber, &Coalesce<&ToReal>},
    {4203, "COALESCE", 1, kAnyNumber, &Coalesce<&ToDecimal>},
    {4204, "COALESCE", 1, kAnyNumber, &Coalesce<&ToText>},
    {4205, "COALESCE", 1, kAnyNumber, &ChooseTime<&Coalesce<&AsIs>>},
    {4206, "COALESCE", 1, kAnyNumber, &Coalesce<&ToDuration>},
    {4207, "COALESCE", 1, kAnyNumber, &Coalesce<&AsIs>},
    {4208, "CASE", 1, kAnyNumber, &Case<&ToInteger>},
    {4209, "CASE", 1, kAnyNumber, &Case<&ToReal>},
    {4210, "CASE", 1, kAnyNumber, &Case<&ToDecimal>},
    {4211, "CASE", 1, kAnyNumber, &Case<&ToText>},
    {4212, "CASE", 1, kAnyNumber, &ChooseTime<&Case<&AsIs>>},
    {4213, "CASE", 1, kAnyNumber, &Case<&ToDuration>},
    {4214, "CASE", 1, kAnyNumber, &Case<&AsIs>},
    {5001, "json_extract"},
    {5002, "json_unquote"},
    {5003, "json_type"},
    {5004, "json_set"},
    {5005, "json_insert"},
    {5006, "json_replace"},
    {5007, "json_remove"},
    {5008, "json_merge"},
    {5009, "json_object"},
    {5010, "json_array"},
    {5024, "json_length"},
};

}  // namespace

const Signature* FindSignature(int32_t number) {
  for (const auto table : {std::span<const Signature>(kSignatures), MathSignatures(), StringSignatures()}) {
    const auto found = std::ranges::lower_bound(table, number, {}, &Signature::number);
    if (found != table.end() && found->number == number) return &*found;
  }
  return nullptr;
}

std::vector<std::string> FunctionsToBlacklist() {
  std::vector<std::string> names;
  for (const Signature& signature : kSignatures) {
    if (signature.evaluate == nullptr) names.emplace_back(signature.name);
  }
  return names;
}

}  // namespace orrery::cop
