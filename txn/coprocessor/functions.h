#pragma once

#include <span>
#include <string>

#include "txn/coprocessor/decimal.h"
#include "txn/coprocessor/expression.h"

/// What the files that implement SQL's functions share. Arguments come without casts: each function converts them to
/// the types of its signature.
namespace orrery::cop {

using Convert = Result<Value> (*)(const Value&, Context&);

/// For Signature::further_max.
inline constexpr size_t kAnyNumber = 100000;

/// Each is sorted by number.
std::span<const Signature> MathSignatures();
std::span<const Signature> StringSignatures();

Result<Value> DateFormat(const Expression& call, const Row& row, Context& context);

/// MySQL's error 1690.
Status OutOfRange(const Expression& call, const char* type, Context& context);
/// `real`, or OutOfRange.
Result<Value> Finite(const Expression& call, double real, Context& context);
/// `result` as Context::Keep keeps it, OutOfRange, or a refusal.
Result<Value> DecimalResult(const Expression& call, const Decimal& result, Context& context);

inline Result<Value> AsIs(const Value& value, Context& /*context*/) {
  return value;
}

template <Convert kConvert>
Result<Value> Argument(const Expression& call, size_t i, const Row& row, Context& context) {
  ORRERY_ASSIGN_OR_RETURN(const Value value, call.arguments()[i].Evaluate(row, context));
  return kConvert(value, context);
}

/// A function of one argument that is null if that is.
template <Convert kConvert, Result<Value> (*kOf)(const Expression&, const Value&, Context&)>
Result<Value> OfOne(const Expression& call, const Row& row, Context& context) {
  ORRERY_ASSIGN_OR_RETURN(const Value value, Argument<kConvert>(call, 0, row, context));
  if (value.null()) return value;
  return kOf(call, value, context);
}

/// A function of two arguments that is null if one of them is.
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
