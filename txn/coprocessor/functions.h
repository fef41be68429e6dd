#pragma once

#include <span>
#include <string>

#include "txn/coprocessor/decimal.h"
#include "txn/coprocessor/expression.h"

/// Helpers shared by the files that implement SQL functions. Arguments arrive without casts, so each function converts
/// them to the types of its signature.
namespace orrery::cop {

using Convert = Result<Value> (*)(const Value&, Context&);

/// The value of Signature::further_max for a function that takes any number of arguments.
inline constexpr size_t kAnyNumber = 100000;

/// These return the signatures of the mathematical and of the string functions, each sorted by number.
std::span<const Signature> MathSignatures();
std::span<const Signature> StringSignatures();

Result<Value> DateFormat(const Expression& call, const Row& row, Context& context);

/// Fails the query with MySQL's error 1690: the result of `call` is out of range for the SQL type `type`.
Status OutOfRange(const Expression& call, const char* type, Context& context);
/// Returns `real` as a value, or fails with OutOfRange if it is infinite or NaN.
Result<Value> Finite(const Expression& call, double real, Context& context);
/// Returns `result` as a value whose bytes `context` owns. Fails with OutOfRange if it has too many integer digits, and
/// as unsupported if it exceeds nine words of nine digits.
Result<Value> DecimalResult(const Expression& call, const Decimal& result, Context& context);

inline Result<Value> AsIs(const Value& value, Context& /*context*/) {
  return value;
}

template <Convert kConvert>
Result<Value> Argument(const Expression& call, size_t i, const Row& row, Context& context) {
  ORRERY_ASSIGN_OR_RETURN(const Value value, call.arguments()[i].Evaluate(row, context));
  return kConvert(value, context);
}

/// Evaluates a SQL function of one argument by converting it and calling `kOf`. A NULL argument gives NULL.
template <Convert kConvert, Result<Value> (*kOf)(const Expression&, const Value&, Context&)>
Result<Value> OfOne(const Expression& call, const Row& row, Context& context) {
  ORRERY_ASSIGN_OR_RETURN(const Value value, Argument<kConvert>(call, 0, row, context));
  if (value.null()) return value;
  return kOf(call, value, context);
}

/// Evaluates a SQL function of two arguments by converting them and calling `kOf`. Any NULL argument gives NULL.
template <Convert kConvert, Result<Value> (*kOf)(const Expression&, const Value&, const Value&, Context&),
          Convert kConvertSecond = kConvert>
Result<Value> OfTwo(const Expression& call, const Row& row, Context& context) {
  ORRERY_ASSIGN_OR_RETURN(const Value a, Argument<kConvert>(call, 0, row, context));
  if (a.null()) return a;
  ORRERY_ASSIGN_OR_RETURN(const Value b, Argument<kConvertSecond>(call, 1, row, context));
  if (b.null()) return b;
  return kOf(call, a, b, context);
}

}  // namespace orrery::cop
