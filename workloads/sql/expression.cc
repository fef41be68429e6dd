#include "workloads/sql/expression.h"

#include <algorithm>
#include <cmath>

#include "runtime/base/assert.h"
#include "workloads/boundaries.h"

namespace orrery::sql {
namespace {

/// tipb.ScalarFuncSig: the first of a family, whose members follow in the order of SignatureOffset.
enum Signature : int32_t {
  kCastIntAsReal = 2,
  kCastIntAsDecimal = 4,
  kCastDecimalAsReal = 21,
  kLess = 100,
  kGreaterOrEqual = 130,
  kPlusInt = 203,
  kAnd = 3101,
  kOr = 3102,
  kNot = 3104,
  kIsNull = 3116,
  kIn = 4001,
  kIfNull = 4101,
  kIf = 4107,
  kLength = 7029,
};
constexpr int32_t kPaddedCollation = -46;  // utf8mb4_bin, which ignores trailing spaces.

using Function = std::function<Cell(const Row& arguments)>;

int32_t SignatureOffset(Type type) {
  constexpr int32_t kOffsets[] = {0, 0, 1, 2, 3, 4, 4, 5};
  ORRERY_ASSERT(type != Type::kJson);
  return kOffsets[static_cast<size_t>(type)];
}

Expression Typed(Type type, tipb::ExprType kind, std::string text) {
  Expression expression{.type = type, .message = {}, .text = std::move(text), .evaluate = {}};
  expression.message.set_tp(kind);
  expression.message.mutable_field_type()->set_tp(MysqlType(type));
  expression.message.mutable_field_type()->set_flag(static_cast<uint32_t>(MysqlFlags(type)));
  return expression;
}

Expression Constant(Type type, const Cell& cell) {
  constexpr tipb::ExprType kKinds[] = {tipb::Int64,  tipb::Uint64,    tipb::Float64,   tipb::MysqlDecimal,
                                       tipb::String, tipb::MysqlTime, tipb::MysqlTime, tipb::MysqlDuration};
  ORRERY_ASSERT(type != Type::kJson);
  Expression constant = Typed(type, IsNull(cell) ? tipb::Null : kKinds[static_cast<size_t>(type)], Describe({cell}));
  if (!IsNull(cell)) constant.message.set_val(EncodeConstant(cell, type));
  constant.evaluate = [cell](const Row&) { return cell; };
  return constant;
}

Expression Call(Type type, int32_t signature, const std::string& name, const std::vector<Expression>& arguments,
                Function function) {
  Expression call = Typed(type, tipb::ScalarFunc, name + "(");
  call.message.set_sig(signature);
  std::vector<std::function<Cell(const Row&)>> parts;
  for (const Expression& argument : arguments) {
    *call.message.add_children() = argument.message;
    call.text += (parts.empty() ? "" : ", ") + argument.text;
    parts.push_back(argument.evaluate);
  }
  call.text += ")";
  call.evaluate = [parts = std::move(parts), function = std::move(function)](const Row& row) {
    Row values;
    for (const auto& part : parts) values.push_back(part(row));
    return function(values);
  };
  return call;
}

/// The result is null if any argument is.
Function Strict(Function function) {
  return [function = std::move(function)](const Row& values) {
    return std::ranges::any_of(values, IsNull) ? Cell() : function(values);
  };
}

Cell Truth(bool truth) {
  return int64_t{truth ? 1 : 0};
}

double TimeAsNumber(int64_t seconds, bool with_date) {
  const int64_t hours = with_date ? seconds / 3600 % 24 : seconds / 3600;
  const int64_t date = with_date ? 20240101 + seconds / kSecondsPerDay : 0;
  return static_cast<double>(date * 1'000'000 + hours * 10'000 + seconds / 60 % 60 * 100 + seconds % 60);
}

double AsReal(const Cell& cell, Type type) {
  if (type == Type::kReal) return std::get<double>(cell);
  if (type == Type::kText) return NumberInText(std::get<Bytes>(cell));
  const int64_t number = std::get<int64_t>(cell);
  if (type == Type::kDatetime || type == Type::kDuration) return TimeAsNumber(number, type == Type::kDatetime);
  return static_cast<double>(number) / (type == Type::kDecimal ? kDecimalOne : 1);
}

Cell Convert(const Cell& cell, Type from, Type to) {
  if (to == Type::kText) return std::to_string(std::get<int64_t>(cell));
  if (to == Type::kDecimal) return std::get<int64_t>(cell) * kDecimalOne;
  const double real = AsReal(cell, from);
  return to == Type::kReal ? Cell(real) : Cell(int64_t{std::llround(real)});
}

/// `operation`: 0 to 3 for + - * /.
Cell Calculate(size_t operation, Type type, const Cell& left, const Cell& right) {
  if (operation == 3 && !IsTrue(right)) return Cell();
  if (type == Type::kReal) {
    const double a = std::get<double>(left);
    const double b = std::get<double>(right);
    return operation == 0 ? a + b : operation == 1 ? a - b : operation == 2 ? a * b : a / b;
  }
  const __int128 a = std::get<int64_t>(left);
  const __int128 b = std::get<int64_t>(right);
  const int64_t one = type == Type::kDecimal ? kDecimalOne : 1;
  return static_cast<int64_t>(operation == 0   ? a + b
                              : operation == 1 ? a - b
                              : operation == 2 ? a * b / one
                                               : a * one / b);
}

Cell WithoutPadding(const Cell& text) {
  const auto& bytes = std::get<Bytes>(text);
  return bytes.substr(0, bytes.find_last_not_of(' ') + 1);
}

}  // namespace

bool IsTrue(const Cell& cell) {
  return !IsNull(cell) && cell != Cell(int64_t{0}) && cell != Cell(0.0);
}

Expression ExpressionDrawer::Reference(Column column) const {
  const auto offset = static_cast<size_t>(std::ranges::find(columns_, column) - columns_.begin());
  ORRERY_ASSERT(offset < columns_.size());
  Expression reference = Typed(TypeOf(column), tipb::ColumnRef, NameOf(column));
  reference.message.set_val(OrderedNumber(static_cast<int64_t>(offset)));
  reference.evaluate = [offset](const Row& row) { return row[offset]; };
  return reference;
}

Expression ExpressionDrawer::Overflowing() const {
  return Call(Type::kInt, kPlusInt, "+", {Reference(kCount), Constant(Type::kInt, int64_t{INT64_MAX})},
              Strict([](const Row&) { return Truth(true); }));
}

Expression ExpressionDrawer::AtLeast(Column column, int64_t least) const {
  return Call(Type::kInt, kGreaterOrEqual, ">=", {Reference(column), Constant(Type::kInt, least)},
              Strict([](const Row& v) { return Truth(v[0] >= v[1]); }));
}

Type ExpressionDrawer::DrawType() {
  while (true) {
    const Type type = TypeOf(columns_[random_.Below(columns_.size())]);
    if (type != Type::kJson) return type;
  }
}

Expression ExpressionDrawer::DrawLeaf(Type type) {
  std::vector<Column> fitting = columns_;
  std::erase_if(fitting, [type](Column column) { return column == kId || TypeOf(column) != type; });
  if (fitting.empty() || random_.Chance(0.3)) return Constant(type, DrawCell(type, random_));
  return Reference(fitting[random_.Below(fitting.size())]);
}

Expression ExpressionDrawer::Draw(Type type, int depth) {
  const bool numeric = type == Type::kInt || type == Type::kReal || type == Type::kDecimal;
  if (depth == 0 || (!numeric && type != Type::kText)) return DrawLeaf(type);
  switch (random_.Below(numeric ? 5 : 3)) {
    case 0: return DrawLeaf(type);
    case 1: return DrawChoice(type, depth);
    case 2: return DrawConversion(type);
    default: return DrawArithmetic(type, depth);
  }
}

/// Factors are leaves, and a decimal is divided only by constants that leave no remainder.
Expression ExpressionDrawer::DrawArithmetic(Type type, int depth) {
  constexpr int32_t kSignatures[4][3] = {{203, 200, 201}, {207, 204, 205}, {210, 208, 209}, {0, 211, 212}};
  constexpr int64_t kDivisorCents[] = {0, 50, -200, 400, 800};
  const size_t operation = random_.Below(type == Type::kInt ? 3 : 4);
  const int below = operation < 2 ? depth - 1 : 0;
  const Expression left = Draw(type, below);
  const Expression right = operation == 3 && type == Type::kDecimal
                               ? Constant(type, kDivisorCents[random_.Below(std::size(kDivisorCents))] * kDecimalCent)
                               : Draw(type, below);
  return Call(type, kSignatures[operation][SignatureOffset(type)], std::string(1, "+-*/"[operation]), {left, right},
              Strict([operation, type](const Row& v) { return Calculate(operation, type, v[0], v[1]); }));
}

Expression ExpressionDrawer::DrawChoice(Type type, int depth) {
  const Expression first = Draw(type, depth - 1);
  const Expression second = Draw(type, depth - 1);
  if (random_.Chance(0.5)) {
    return Call(type, kIfNull + SignatureOffset(type), "IFNULL", {first, second},
                [](const Row& v) { return IsNull(v[0]) ? v[1] : v[0]; });
  }
  return Call(type, kIf + SignatureOffset(type), "IF", {DrawCondition(depth - 1), first, second},
              [](const Row& v) { return IsTrue(v[0]) ? v[1] : v[2]; });
}

/// By CAST where there is one; otherwise implicitly, as the argument of a function for `type`.
Expression ExpressionDrawer::DrawConversion(Type type) {
  std::vector<Type> sources = {Type::kInt, Type::kUnsigned};
  if (type == Type::kInt) sources = {Type::kReal, Type::kDecimal, Type::kText};
  if (type == Type::kReal) {
    sources = {Type::kInt, Type::kUnsigned, Type::kDecimal, Type::kText, Type::kDatetime, Type::kDuration};
  }
  const Type from = sources[random_.Below(sources.size())];
  const Expression value = DrawOperand(from, 0);
  if (type == Type::kInt && from == Type::kText && random_.Chance(0.5)) {
    return Call(type, kLength, "LENGTH", {value},
                Strict([](const Row& v) { return Cell(static_cast<int64_t>(std::get<Bytes>(v[0]).size())); }));
  }
  const Function convert = [from, type](const Row& v) { return IsNull(v[0]) ? Cell() : Convert(v[0], from, type); };
  if (type == Type::kReal && (from == Type::kInt || from == Type::kDecimal)) {
    return Call(type, from == Type::kInt ? kCastIntAsReal : kCastDecimalAsReal, "CAST", {value}, convert);
  }
  if (type != Type::kDecimal || from != Type::kInt) {
    return Call(type, kIfNull + SignatureOffset(type), "IFNULL", {value, Constant(type, Cell())}, convert);
  }
  Expression cast = Call(type, kCastIntAsDecimal, "CAST", {value}, convert);
  cast.message.mutable_field_type()->set_flen(12);
  cast.message.mutable_field_type()->set_decimal(3);
  return cast;
}

Expression ExpressionDrawer::DrawOperand(Type type, int depth) {
  if (type != Type::kDatetime && type != Type::kTimestamp) return Draw(type, depth);
  if (random_.Chance(0.5)) return DrawLeaf(Type::kDatetime);
  Expression utc = DrawLeaf(Type::kTimestamp);
  utc.evaluate = [evaluate = utc.evaluate, offset = zone_offset_](const Row& row) {
    const Cell cell = evaluate(row);
    return IsNull(cell) ? cell : Cell(std::get<int64_t>(cell) + offset);
  };
  return utc;
}

Expression ExpressionDrawer::DrawComparison(int depth) {
  constexpr const char* kNames[] = {"<", "<=", ">", ">=", "=", "!="};
  const size_t relation = random_.Below(std::size(kNames));
  const Type type = DrawType();
  const bool padded = type == Type::kText && random_.Chance(0.5);
  const Expression left = DrawOperand(type, depth);
  const Type other = type == Type::kUnsigned && random_.Chance(0.5) ? Type::kInt : type;
  Expression right = DrawOperand(other, depth);
  // A comparison cannot overflow, so its constants may be extreme.
  Boundaries boundaries(random_);
  if (other == Type::kInt && boundaries.IsDue()) right = Constant(other, boundaries.Number<int64_t>());
  if (other == Type::kReal && boundaries.IsDue()) right = Constant(other, boundaries.Real(true));
  const auto compare = [relation, padded](const Row& v) {
    const Cell a = padded ? WithoutPadding(v[0]) : v[0];
    const Cell b = padded ? WithoutPadding(v[1]) : v[1];
    const bool results[] = {a < b, a <= b, b < a, b <= a, a == b, a != b};
    return Truth(results[relation]);
  };
  Expression comparison =
      Call(Type::kInt, kLess + 10 * static_cast<int32_t>(relation) + SignatureOffset(type),
           std::string(kNames[relation]) + (padded ? "padded" : ""), {left, right}, Strict(compare));
  if (padded) comparison.message.mutable_field_type()->set_collate(kPaddedCollation);
  return comparison;
}

Expression ExpressionDrawer::DrawIn(int depth) {
  const Type type = DrawType();
  std::vector<Expression> arguments = {DrawOperand(type, depth)};
  for (int64_t left = random_.Between(1, 4); left > 0; --left) arguments.push_back(DrawOperand(type, 0));
  return Call(Type::kInt, kIn + SignatureOffset(type), "IN", arguments, [](const Row& v) {
    if (!IsNull(v[0]) && std::ranges::count(v, v[0]) > 1) return Truth(true);
    return std::ranges::any_of(v, IsNull) ? Cell() : Truth(false);
  });
}

Expression ExpressionDrawer::DrawLogic(int depth) {
  const Expression left = random_.Chance(0.2) ? Draw(Type::kReal, depth) : DrawCondition(depth);
  if (random_.Chance(0.3)) {
    return Call(Type::kInt, kNot, "NOT", {left}, Strict([](const Row& v) { return Truth(!IsTrue(v[0])); }));
  }
  const bool is_or = random_.Chance(0.7);
  return Call(Type::kInt, is_or ? kOr : kAnd, is_or ? "OR" : "AND", {left, DrawCondition(depth)},
              [is_or](const Row& v) {
                const auto decides = [is_or](const Cell& cell) { return !IsNull(cell) && IsTrue(cell) == is_or; };
                if (std::ranges::any_of(v, decides)) return Truth(is_or);
                return std::ranges::any_of(v, IsNull) ? Cell() : Truth(!is_or);
              });
}

Expression ExpressionDrawer::DrawCondition(int depth) {
  const int below = std::max(depth - 1, 0);
  const uint64_t choice = random_.Below(depth == 0 ? 6 : 10);
  if (choice < 4) return DrawComparison(below);
  if (choice == 4) return DrawIn(below);
  if (choice > 5) return DrawLogic(below);
  return Call(Type::kInt, kIsNull, "ISNULL", {Draw(DrawType(), below)},
              [](const Row& v) { return Truth(IsNull(v[0])); });
}

}  // namespace orrery::sql
