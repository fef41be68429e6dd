#include <boost/crc.hpp>
#include <cmath>
#include <functional>
#include <numbers>

#include "txn/coprocessor/functions.h"

// Mathematics, and operations on bits.

namespace orrery::cop {
namespace {

Result<Value> Unchanged(const Expression& /*call*/, const Value& value, Context& /*context*/) {
  return value;
}

Result<Value> AbsInt(const Expression& call, const Value& value, Context& context) {
  if (value.kind == Value::Kind::kUnsigned || value.integer >= 0) return value;
  return value.integer == INT64_MIN ? OutOfRange(call, "BIGINT", context) : Result<Value>(Value::Int(-value.integer));
}

Result<Value> AbsDecimal(const Expression& call, const Value& value, Context& context) {
  const Decimal number = Decimal::Decode(value.bytes);
  return number.negative() ? DecimalResult(call, Subtract(Decimal(), number), context) : value;
}

enum class Rounding : uint8_t { kUp, kDown, kNearest };

template <Rounding kRounding, Convert kResult>
Result<Value> RoundDecimal(const Expression& call, const Value& value, Context& context) {
  const Decimal number = Decimal::Decode(value.bytes);
  Decimal whole = number.WithFraction(0);
  const int error = Compare(whole, number);
  if (kRounding == Rounding::kUp && error < 0) whole = Add(whole, Decimal(1, 0));
  if (kRounding == Rounding::kDown && error > 0) whole = Subtract(whole, Decimal(1, 0));
  ORRERY_ASSIGN_OR_RETURN(const Value rounded, DecimalResult(call, whole, context));
  return kResult(rounded, context);
}

/// kFunction returns NaN outside its domain, where SQL has NULL.
template <double (*kFunction)(double)>
Result<Value> RealResult(const Expression& call, const Value& value, Context& context) {
  const double real = kFunction(value.real);
  return std::isnan(real) ? Value() : Finite(call, real, context);
}
template <double (*kFunction)(double)>
constexpr Signature::Evaluate kOfReal = &OfOne<&ToReal, &RealResult<kFunction>>;

// Where formulas round differently, these are TiDB's, which computes the same functions where it does not push them
// down.

double RoundReal(double x) {
  return std::fabs(x) < 0.5 ? 0 : std::trunc(x + std::copysign(0.5, x));
}
double NaturalLog(double x) {
  return x > 0 ? std::log(x) : NAN;
}
double BinaryLog(double x) {
  int exponent = 0;
  const double fraction = std::frexp(x, &exponent);
  return fraction == 0.5 ? exponent - 1 : NaturalLog(fraction) * std::numbers::log2e + exponent;
}
double DecimalLog(double x) {
  return NaturalLog(x) * std::numbers::log10e;
}
double Cotangent(double x) {
  return 1 / std::tan(x);
}
double Degrees(double x) {
  return x * 180 / std::numbers::pi;
}
double Radians(double x) {
  return x * std::numbers::pi / 180;
}

Result<Value> LogToBase(const Expression& /*call*/, const Value& base, const Value& x, Context& /*context*/) {
  const double real = NaturalLog(x.real) / NaturalLog(base.real);
  return std::isfinite(real) ? Value::Real(real) : Value();
}

Result<Value> ArcTangent(const Expression& /*call*/, const Value& y, const Value& x, Context& /*context*/) {
  return Value::Real(std::atan2(y.real, x.real));
}

Result<Value> SignOfReal(const Expression& /*call*/, const Value& value, Context& /*context*/) {
  return Value::Int(Compare(value, Value::Real(0)));
}

Result<Value> Crc32(const Expression& /*call*/, const Value& text, Context& /*context*/) {
  boost::crc_32_type crc;
  crc.process_bytes(text.bytes.data(), text.bytes.size());
  return Value::Unsigned(crc.checksum());
}

template <class Operation>
Result<Value> OfBits(const Expression& /*call*/, const Value& a, const Value& b, Context& /*context*/) {
  return Value::Unsigned(Operation()(BitsOf(a), BitsOf(b)));
}
struct ShiftLeft {
  uint64_t operator()(uint64_t bits, uint64_t by) const { return by < 64 ? bits << by : 0; }
};
struct ShiftRight {
  uint64_t operator()(uint64_t bits, uint64_t by) const { return by < 64 ? bits >> by : 0; }
};

Result<Value> InvertBits(const Expression& /*call*/, const Value& value, Context& /*context*/) {
  return Value::Unsigned(~BitsOf(value));
}

constexpr Signature kMathSignatures[] = {
    {2101, "ABS", 1, 0, &OfOne<&ToInteger, &AbsInt>},
    {2102, "ABS", 1, 0, &OfOne<&ToInteger, &Unchanged>},
    {2103, "ABS", 1, 0, kOfReal<&::fabs>},
    {2104, "ABS", 1, 0, &OfOne<&ToDecimal, &AbsDecimal>},
    {2105, "CEIL", 1, 0, &OfOne<&ToDecimal, &Unchanged>},
    {2106, "CEIL", 1, 0, &OfOne<&ToInteger, &Unchanged>},
    {2107, "CEIL", 1, 0, &OfOne<&ToDecimal, &RoundDecimal<Rounding::kUp, &ToInteger>>},
    {2108, "CEIL", 1, 0, &OfOne<&ToDecimal, &RoundDecimal<Rounding::kUp, &AsIs>>},
    {2109, "CEIL", 1, 0, kOfReal<&::ceil>},
    {2110, "FLOOR", 1, 0, &OfOne<&ToDecimal, &Unchanged>},
    {2111, "FLOOR", 1, 0, &OfOne<&ToInteger, &Unchanged>},
    {2112, "FLOOR", 1, 0, &OfOne<&ToDecimal, &RoundDecimal<Rounding::kDown, &ToInteger>>},
    {2113, "FLOOR", 1, 0, &OfOne<&ToDecimal, &RoundDecimal<Rounding::kDown, &AsIs>>},
    {2114, "FLOOR", 1, 0, kOfReal<&::floor>},
    {2121, "ROUND", 1, 0, kOfReal<&RoundReal>},
    {2122, "ROUND", 1, 0, &OfOne<&ToInteger, &Unchanged>},
    {2123, "ROUND", 1, 0, &OfOne<&ToDecimal, &RoundDecimal<Rounding::kNearest, &AsIs>>},
    {2131, "LOG", 1, 0, kOfReal<&NaturalLog>},
    {2132, "LOG", 2, 0, &OfTwo<&ToReal, &LogToBase>},
    {2133, "LOG2", 1, 0, kOfReal<&BinaryLog>},
    {2134, "LOG10", 1, 0, kOfReal<&DecimalLog>},
    {2139, "CRC32", 1, 0, &OfOne<&ToText, &Crc32>},
    {2140, "SIGN", 1, 0, &OfOne<&ToReal, &SignOfReal>},
    {2141, "SQRT", 1, 0, kOfReal<&::sqrt>},
    {2142, "ACOS", 1, 0, kOfReal<&::acos>},
    {2143, "ASIN", 1, 0, kOfReal<&::asin>},
    {2144, "ATAN", 1, 0, kOfReal<&::atan>},
    {2145, "ATAN", 2, 0, &OfTwo<&ToReal, &ArcTangent>},
    {2146, "COS", 1, 0, kOfReal<&::cos>},
    {2147, "COT", 1, 0, kOfReal<&Cotangent>},
    {2148, "DEGREES", 1, 0, kOfReal<&Degrees>},
    {2149, "EXP", 1, 0, kOfReal<&::exp>},
    {2151, "RADIANS", 1, 0, kOfReal<&Radians>},
    {2152, "SIN", 1, 0, kOfReal<&::sin>},
    {2153, "TAN", 1, 0, kOfReal<&::tan>},
    {3118, "&", 2, 0, &OfTwo<&ToInteger, &OfBits<std::bit_and<>>>},
    {3119, "|", 2, 0, &OfTwo<&ToInteger, &OfBits<std::bit_or<>>>},
    {3120, "^", 2, 0, &OfTwo<&ToInteger, &OfBits<std::bit_xor<>>>},
    {3121, "~", 1, 0, &OfOne<&ToInteger, &InvertBits>},
    {3129, "<<", 2, 0, &OfTwo<&ToInteger, &OfBits<ShiftLeft>>},
    {3130, ">>", 2, 0, &OfTwo<&ToInteger, &OfBits<ShiftRight>>},
};

}  // namespace

std::span<const Signature> MathSignatures() {
  return kMathSignatures;
}

}  // namespace orrery::cop
