#pragma once

#include <string>
#include <vector>

#include "api/proto/tipb.pb.h"
#include "txn/coprocessor/context.h"
#include "txn/coprocessor/value.h"

namespace orrery::cop {

class Expression;

/// A function of SQL for arguments of certain types: which one, is the number that requests give it.
struct Signature {
  using Evaluate = Result<Value> (*)(const Expression& call, const Row& row, Context& context);

  int32_t number = 0;
  const char* name = "";        ///< As errors show it: between two arguments, or before them.
  size_t arguments = 0;         ///< How many it takes.
  size_t further_max = 0;       ///< Beyond those.
  Evaluate evaluate = nullptr;  ///< Null: it is refused, and TiDB can be told to compute it by its name.
};

/// nullptr: there is none.
const Signature* FindSignature(int32_t number);

/// What a request wants to be worked out for each row: constants, columns, and functions of them. It may be deeper
/// than a fiber's stack allows (a chain of ORs is as deep as it is long): then it works on the main stack.
class Expression {
 public:
  /// What the request declares about the result.
  struct Declared {
    int32_t length = 0;    ///< Digits of a DECIMAL. Not positive: unspecified.
    int32_t fraction = 0;  ///< Negative: unspecified.
    int32_t collation = 0;
    bool is_unsigned = false;
    int32_t type = 0;  ///< A ColumnType.
  };

  Expression() = default;
  Expression(Expression&&) noexcept = default;
  Expression& operator=(Expression&&) noexcept = default;
  ~Expression();

  /// kInvalidArgument naming a kind of expression or a function that is not there, or a column beyond `columns`. May
  /// suspend.
  static Result<Expression> Of(const tipb::Expr& expr, size_t columns) { return Build(expr, columns, 0); }

  /// Of one row. It lives as long as the row's values and the expression. Errors as Context::Fail says, or
  /// kInvalidArgument naming what is not supported. May suspend.
  Result<Value> Evaluate(const Row& row, Context& context) const;
  const std::vector<Expression>& arguments() const { return arguments_; }
  const Declared& declared() const { return declared_; }
  /// For errors; long ones are cut.
  std::string ToString() const;

 private:
  enum class Kind : uint8_t { kConstant, kColumn, kCall };

  static Result<Expression> Constant(const tipb::Expr& expr);
  static Result<Expression> ColumnRef(const tipb::Expr& expr, size_t columns);
  /// `level`: the number of calls around it.
  static Result<Expression> Build(const tipb::Expr& expr, size_t columns, uint32_t level);
  static Result<Expression> Call(const tipb::Expr& expr, size_t columns, uint32_t level);

  Kind kind_ = Kind::kConstant;
  uint32_t depth_ = 0;  ///< Of calls within calls.
  Declared declared_;
  Value constant_;
  Bytes bytes_;  ///< Of a constant that has some.
  uint64_t column_ = 0;
  const Signature* signature_ = nullptr;
  std::vector<Expression> arguments_;
};

/// All of them hold: neither null nor zero. Errors as of Expression::Evaluate.
Result<bool> AllHold(const std::vector<Expression>& conditions, const Row& row, Context& context);

// Values as functions take them. Null stays null. What cannot be told for sure is a warning, or an error, as the
// request wants it. kInvalidArgument names a conversion that is not supported.
Result<Value> ToInteger(const Value& value, Context& context);
/// Requires: an integer.
inline uint64_t BitsOf(const Value& value) {
  return value.kind == Value::Kind::kUnsigned ? value.whole : static_cast<uint64_t>(value.integer);
}
/// As Context::Keep keeps it. kInvalidArgument: of a DOUBLE or a text.
Result<Value> ToDecimal(const Value& value, Context& context);
Result<Value> ToReal(const Value& value, Context& context);
/// Null, 0 or 1.
Result<Value> ToTruth(const Value& value, Context& context);
Result<Value> ToText(const Value& value, Context& context);
/// A TIMESTAMP becomes a DATETIME in the session's time zone.
Result<Value> ToDatetime(const Value& value, Context& context);
Result<Value> ToDuration(const Value& value, Context& context);
/// A value that Compare orders as SQL orders `value`, given its collation and the time zone.
Result<Value> ToSortKey(const Value& value, Context& context);

}  // namespace orrery::cop
