#include <charconv>
#include <cmath>
#include <limits>

#include "txn/coprocessor/decimal.h"
#include "txn/coprocessor/expression.h"
#include "txn/coprocessor/support.h"

namespace orrery::cop {
namespace {

using Kind = Value::Kind;
using Subtype = Value::Subtype;

/// Of a value that a warning quotes, as in MySQL.
constexpr size_t kQuotedBytes = 128;
constexpr ByteView kSpaces = " \t\n\v\f\r";

bool IsDigit(char c) {
  return c >= '0' && c <= '9';
}

size_t DigitsFrom(ByteView text, size_t at) {
  while (at < text.size() && IsDigit(text[at])) ++at;
  return at;
}

/// How much of a text's front is a number: sign, digits, a point among or behind them, an exponent.
size_t NumberAtFront(ByteView text) {
  const size_t begin = !text.empty() && (text[0] == '+' || text[0] == '-') ? 1 : 0;
  size_t end = DigitsFrom(text, begin);
  size_t digits = end - begin;
  if (end < text.size() && text[end] == '.') {
    const size_t behind = DigitsFrom(text, end + 1);
    digits += behind - end - 1;
    end = behind;
  }
  if (digits == 0) return 0;
  if (end == text.size() || (text[end] != 'e' && text[end] != 'E')) return end;
  const bool is_signed = end + 1 < text.size() && (text[end + 1] == '+' || text[end + 1] == '-');
  const size_t exponent = end + 1 + (is_signed ? 1 : 0);
  const size_t behind = DigitsFrom(text, exponent);
  return behind > exponent ? behind : end;
}

/// MySQL takes the number that a text begins with.
Result<Value> RealOf(ByteView text, Context& context) {
  const size_t first = text.find_first_not_of(kSpaces);
  text = first == ByteView::npos ? ByteView() : text.substr(first, text.find_last_not_of(kSpaces) + 1 - first);
  if (text.empty() && context.in_select()) return Value::Real(0);
  const size_t size = NumberAtFront(text);
  if (size < text.size() || text.empty()) {
    ORRERY_RETURN_IF_ERROR(
        context.Truncated("Truncated incorrect FLOAT value: '" + Bytes(text.substr(0, kQuotedBytes)) + "'"));
  }
  if (size == 0) return Value::Real(0);
  const char* begin = text.data() + (text.front() == '+' ? 1 : 0);
  double real = 0;
  const std::from_chars_result parsed = std::from_chars(begin, text.data() + size, real);
  if (parsed.ec == std::errc::result_out_of_range) {
    // Too small for a double or too large: the exponent's sign tells, or the digits before the point.
    const ByteView number = text.substr(0, size);
    const size_t exponent = number.find_first_of("eE");
    const bool tiny =
        exponent == ByteView::npos ? number.find_first_of("123456789") > number.find('.') : number[exponent + 1] == '-';
    if (tiny) return Value::Real(0);
    ORRERY_RETURN_IF_ERROR(
        context.Truncated("Truncated incorrect DOUBLE value: '" + Bytes(text.substr(0, kQuotedBytes)) + "'"));
    return Value::Real(std::copysign(std::numeric_limits<double>::max(), number.front() == '-' ? -1 : 1));
  }
  return Value::Real(real);
}

Status UnsupportedConversion(const Value& value, const char* to) {
  return Unsupported(std::string("the conversion of ") + TypeName(value) + " to " + to);
}

/// nullopt unless all of `text` is an integer of 64 bits, which a detour through DOUBLE could round.
std::optional<Value> ExactInteger(ByteView text) {
  const auto parses = [text](auto& number) {
    const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), number);
    return error == std::errc() && end == text.data() + text.size();
  };
  if (int64_t integer = 0; parses(integer)) return Value::Int(integer);
  if (uint64_t whole = 0; parses(whole)) return Value::Unsigned(whole);
  return std::nullopt;
}

}  // namespace

Result<Value> ToReal(const Value& value, Context& context) {
  if (value.opaque()) return UnsupportedConversion(value, "a number");
  if (value.temporal()) {
    ORRERY_ASSIGN_OR_RETURN(const Decimal number, NumberOfTime(value, context.session().time_zone));
    return Value::Real(number.ToReal());
  }
  switch (value.kind) {
    case Kind::kNull:
    case Kind::kReal: return value;
    case Kind::kInt: return Value::Real(static_cast<double>(value.integer));
    case Kind::kUnsigned: return Value::Real(static_cast<double>(value.whole));
    case Kind::kBytes: return RealOf(value.bytes, context);
    case Kind::kDecimal: return Value::Real(Decimal::Decode(value.bytes).ToReal());
  }
  ORRERY_UNREACHABLE("a value of no kind");
}

Result<Value> ToDecimal(const Value& value, Context& context) {
  if (value.temporal()) {
    ORRERY_ASSIGN_OR_RETURN(const Decimal number, NumberOfTime(value, context.session().time_zone));
    return Value::OfDecimal(context.Keep(number.Encode()));
  }
  switch (value.kind) {
    case Kind::kNull:
    case Kind::kDecimal: return value;
    case Kind::kInt: return Value::OfDecimal(context.Keep(Decimal(value.integer, 0).Encode()));
    case Kind::kUnsigned: return Value::OfDecimal(context.Keep(Decimal(value.whole, 0).Encode()));
    default: break;
  }
  return UnsupportedConversion(value, "DECIMAL");
}

Result<Value> ToInteger(const Value& value, Context& context) {
  if (value.temporal() || value.opaque()) return UnsupportedConversion(value, "BIGINT");
  if (value.null()) return value;
  if (value.kind == Kind::kInt) return Value::Int(value.integer);
  if (value.kind == Kind::kUnsigned) return Value::Unsigned(value.whole);
  if (value.kind == Kind::kBytes) {
    if (const std::optional<Value> exact = ExactInteger(value.bytes)) return *exact;
  }
  if (value.kind == Kind::kDecimal) {
    const Decimal whole = Decimal::Decode(value.bytes).WithFraction(0);
    if (const std::optional<Value> exact = ExactInteger(whole.ToString())) return *exact;
    ORRERY_RETURN_IF_ERROR(context.Truncated("Truncated incorrect INTEGER value"));
    return Value::Int(whole.negative() ? INT64_MIN : INT64_MAX);
  }
  ORRERY_ASSIGN_OR_RETURN(const Value real, ToReal(value, context));
  const double rounded = std::round(real.real);
  constexpr double kBeyond = 9223372036854775808.0;  // 2^63.
  if (rounded >= -kBeyond && rounded < kBeyond) return Value::Int(static_cast<int64_t>(rounded));
  ORRERY_RETURN_IF_ERROR(context.Truncated("Truncated incorrect INTEGER value"));
  return Value::Int(rounded < 0 ? std::numeric_limits<int64_t>::min() : std::numeric_limits<int64_t>::max());
}

Result<Value> ToTruth(const Value& value, Context& context) {
  switch (value.kind) {
    case Kind::kNull: return value;
    case Kind::kInt: return Value::Bool(value.integer != 0);
    case Kind::kUnsigned: return Value::Bool(value.whole != 0);
    default: break;
  }
  ORRERY_ASSIGN_OR_RETURN(const Value real, ToReal(value, context));
  return Value::Bool(real.real != 0);
}

Result<Value> ToText(const Value& value, Context& context) {
  if (value.subtype == Subtype::kChar && context.pads_chars()) return Unsupported("the mode PAD_CHAR_TO_FULL_LENGTH");
  if (value.null() || (value.kind == Kind::kBytes && !value.opaque())) return value;
  if (value.subtype == Subtype::kPlain) {
    if (value.kind == Kind::kInt) return Value::Of(context.Keep(std::to_string(value.integer)));
    if (value.kind == Kind::kUnsigned) return Value::Of(context.Keep(std::to_string(value.whole)));
  }
  return UnsupportedConversion(value, "a string");
}

Result<Value> ToDatetime(const Value& value, Context& context) {
  if (value.null() || value.subtype == Subtype::kDate || value.subtype == Subtype::kDatetime) return value;
  if (value.subtype != Subtype::kTimestamp) return UnsupportedConversion(value, "DATETIME");
  ORRERY_ASSIGN_OR_RETURN(const PackedTime time, context.session().time_zone.ToLocal({.bits = value.whole}));
  Value local = Value::Unsigned(time.bits);
  local.subtype = Subtype::kDatetime;
  return local;
}

Result<Value> ToDuration(const Value& value, Context&) {
  if (value.null() || value.subtype == Subtype::kDuration) return value;
  return UnsupportedConversion(value, "TIME");
}

Result<Value> ToSortKey(const Value& value, Context& context) {
  if (value.subtype == Subtype::kTimestamp) return ToDatetime(value, context);
  if (value.kind != Kind::kBytes) return value;
  if (value.opaque()) return Unsupported(std::string("ordering or grouping by ") + TypeName(value));
  const Collation collation = CollationOf(value.collation);
  if (collation == Collation::kUnsupported) return Unsupported(CollationName(value.collation));
  return collation == Collation::kBytes ? value
                                        : Value::Of(value.bytes.substr(0, value.bytes.find_last_not_of(' ') + 1));
}

}  // namespace orrery::cop
