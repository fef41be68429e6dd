#include "txn/coprocessor/expression.h"

#include <fmt/core.h>

#include <algorithm>
#include <cctype>
#include <cmath>

#include "runtime/fiber/long_work.h"
#include "runtime/fiber/scheduler.h"
#include "txn/coprocessor/columns.h"
#include "txn/coprocessor/decimal.h"
#include "txn/coprocessor/support.h"

namespace orrery::cop {
namespace {

/// A level takes up to 1 KiB of a fiber's 64.
constexpr uint32_t kDepthInFiber = 8;

/// Building a level takes more stack than evaluating it.
constexpr uint32_t kLevelsBuiltInFiber = 3;
constexpr size_t kShownExpressionBytes = 256;

Status UnsupportedConstant(const tipb::Expr& expr) {
  return Unsupported(fmt::format("an expression of type {} (tipb.ExprType) with {} bytes", static_cast<int>(expr.tp()),
                                 expr.val().size()));
}

/// Clients send TIMESTAMP constants in UTC, like stored ones.
Value::Subtype SubtypeOfConstant(const tipb::Expr& expr) {
  if (expr.tp() == tipb::MysqlDuration) return Value::Subtype::kDuration;
  if (expr.tp() != tipb::MysqlTime) return Value::Subtype::kPlain;
  const auto type = static_cast<ColumnType>(expr.field_type().tp());
  if (type == ColumnType::kTimestamp) return Value::Subtype::kTimestamp;
  return type == ColumnType::kDate ? Value::Subtype::kDate : Value::Subtype::kDatetime;
}

/// TiDB before 4.0 rounds a condition to an integer. Requires: it is true.
bool IsFalseInOldTidb(const Value& condition) {
  if (condition.kind == Value::Kind::kInt || condition.kind == Value::Kind::kUnsigned) return false;
  constexpr uint64_t kIgnoreTruncation = 1;
  Context silent(kIgnoreTruncation, 0, 0);
  const Result<Value> real = ToReal(condition, silent);
  return real.ok() && std::fabs(real->real) < 0.5;
}

}  // namespace

/// Without recursion: it also runs while its fiber is being killed.
Expression::~Expression() {
  while (!arguments_.empty()) {
    std::vector<Expression> inner = std::move(arguments_.back().arguments_);
    arguments_.pop_back();
    for (Expression& argument : inner) arguments_.push_back(std::move(argument));
  }
}

Result<Expression> Expression::Build(const tipb::Expr& expr, size_t columns, uint32_t level) {
  YieldAfterWork(WorkOfBytes(expr.val().size()));
  const auto build = [&] {
    if (expr.tp() == tipb::ScalarFunc) return Call(expr, columns, level);
    return expr.tp() == tipb::ColumnRef ? ColumnRef(expr, columns) : Constant(expr);
  };
  Result<Expression> built = level < kLevelsBuiltInFiber ? build() : Scheduler::CallOnMainStack(build);
  if (!built.ok()) return built;
  const tipb::FieldType& type = expr.field_type();
  built->declared_ = {.length = type.flen(),
                      .fraction = type.decimal(),
                      .collation = type.collate(),
                      .is_unsigned = (type.flag() & kUnsignedFlag) != 0,
                      .type = type.tp()};
  return built;
}

Result<Expression> Expression::ColumnRef(const tipb::Expr& expr, size_t columns) {
  if (expr.val().size() != sizeof(int64_t)) return Status(StatusCode::kInvalidArgument, "a column without a number");
  Expression column;
  column.kind_ = Kind::kColumn;
  column.column_ = static_cast<uint64_t>(OrderedInt(expr.val()));
  if (column.column_ < columns) return column;
  return Status(StatusCode::kInvalidArgument,
                fmt::format("column {} of {}", static_cast<int64_t>(column.column_), columns));
}

Result<Expression> Expression::Constant(const tipb::Expr& expr) {
  Expression constant;
  const bool is_text = expr.tp() == tipb::String || expr.tp() == tipb::Bytes;
  const bool is_null = expr.tp() == tipb::Null;
  if (expr.tp() == tipb::MysqlDecimal) {
    if (expr.val().empty() || Decimal::StoredSize(expr.val()) != expr.val().size()) {
      return Status(StatusCode::kInvalidArgument, "a malformed DECIMAL in an expression");
    }
    constant.constant_.kind = Value::Kind::kDecimal;
    constant.bytes_ = expr.val();
    return constant;
  }
  if (!is_text && !is_null && expr.val().size() != sizeof(int64_t)) {
    return UnsupportedConstant(expr);
  }
  switch (expr.tp()) {
    case tipb::Null: break;
    case tipb::Int64:
    case tipb::MysqlDuration: constant.constant_ = Value::Int(OrderedInt(expr.val())); break;
    case tipb::Uint64:
    case tipb::MysqlTime: constant.constant_ = Value::Unsigned(OrderedUnsigned(expr.val())); break;
    case tipb::Float32:
    case tipb::Float64: constant.constant_ = Value::Real(OrderedReal(expr.val())); break;
    case tipb::String:
    case tipb::Bytes:
      constant.constant_.kind = Value::Kind::kBytes;
      constant.bytes_ = expr.val();
      break;
    default: return UnsupportedConstant(expr);
  }
  if (constant.constant_.kind == Value::Kind::kReal && !std::isfinite(constant.constant_.real))
    return Unsupported("a DOUBLE that is not finite");
  constant.constant_.subtype = SubtypeOfConstant(expr);
  return constant;
}

Result<Expression> Expression::Call(const tipb::Expr& expr, size_t columns, uint32_t level) {
  Expression call;
  call.kind_ = Kind::kCall;
  call.signature_ = FindSignature(expr.sig());
  if (call.signature_ == nullptr) return Unsupported(fmt::format("the function {} (tipb.ScalarFuncSig)", expr.sig()));
  if (call.signature_->evaluate == nullptr) {
    return Unsupported(fmt::format("the function {} (see `orrery sql-blacklist`)", call.signature_->name));
  }
  const auto count = static_cast<size_t>(expr.children_size());
  if (count < call.signature_->arguments || count - call.signature_->arguments > call.signature_->further_max) {
    return Status(StatusCode::kInvalidArgument, fmt::format("{} got {} arguments", call.signature_->name, count));
  }
  call.arguments_.reserve(count);
  for (const tipb::Expr& child : expr.children()) {
    ORRERY_ASSIGN_OR_RETURN(Expression argument, Build(child, columns, level + 1));
    call.depth_ = std::max(call.depth_, argument.depth_ + 1);
    call.arguments_.push_back(std::move(argument));
  }
  return call;
}

Result<Value> Expression::Evaluate(const Row& row, Context& context) const {
  Value value;
  if (kind_ == Kind::kConstant) {
    value = constant_;
    value.bytes = bytes_;
  } else if (kind_ == Kind::kColumn) {
    value = row[column_];
  } else {
    const auto call = [&] { return signature_->evaluate(*this, row, context); };
    ORRERY_ASSIGN_OR_RETURN(value, depth_ <= kDepthInFiber ? call() : Scheduler::CallOnMainStack(call));
  }
  if (declared_.collation < 0) value.collation = declared_.collation;
  YieldAfterWork(WorkOfBytes(value.bytes.size()));
  return value;
}

std::string Expression::ToString() const {
  if (kind_ == Kind::kColumn) return "Column#0";  // TinySQL does not tell them apart either.
  if (kind_ == Kind::kCall) {
    const std::string name = signature_->name;
    if (arguments_.size() == 2 && (std::isalpha(name.front()) == 0 || name == "AND" || name == "OR")) {
      return fmt::format("({} {} {})", arguments_[0].ToString(), name, arguments_[1].ToString())
          .substr(0, kShownExpressionBytes);
    }
    std::string text;
    for (const Expression& argument : arguments_) {
      if (text.size() < kShownExpressionBytes) text += (text.empty() ? "" : ", ") + argument.ToString();
    }
    return name + "(" + text + ")";
  }
  switch (constant_.kind) {
    case Value::Kind::kInt: return std::to_string(constant_.integer);
    case Value::Kind::kUnsigned: return std::to_string(constant_.whole);
    case Value::Kind::kReal: return fmt::format("{}", constant_.real);
    case Value::Kind::kDecimal: return Decimal::Decode(bytes_).ToString();
    case Value::Kind::kBytes: return "'" + Printable(bytes_) + "'";
    default: return "NULL";
  }
}

Result<bool> AllHold(const std::vector<Expression>& conditions, const Row& row, Context& context) {
  for (const Expression& condition : conditions) {
    ORRERY_ASSIGN_OR_RETURN(const Value value, condition.Evaluate(row, context));
    ORRERY_ASSIGN_OR_RETURN(const Value truth, ToTruth(value, context));
    if (truth.null() || truth.integer == 0) return false;
    if (IsFalseInOldTidb(value))
      context.Warn(SqlError::kUnknown, "a condition that rounds to 0 counts as true, as in MySQL");
  }
  return true;
}

}  // namespace orrery::cop
