#include "txn/coprocessor/value.h"

#include <cstring>

#include "txn/coprocessor/decimal.h"

namespace orrery::cop {
namespace {

using Kind = Value::Kind;

template <class Number>
int Sign(Number a, Number b) {
  return a < b ? -1 : (b < a ? 1 : 0);
}

Decimal AsDecimal(const Value& value) {
  if (value.kind == Kind::kDecimal) return Decimal::Decode(value.bytes);
  return value.kind == Kind::kInt ? Decimal(value.integer, 0) : Decimal(value.whole, 0);
}

double AsReal(const Value& value) {
  if (value.kind == Kind::kDecimal) return Decimal::Decode(value.bytes).ToReal();
  if (value.kind == Kind::kReal) return value.real;
  return value.kind == Kind::kInt ? static_cast<double>(value.integer) : static_cast<double>(value.whole);
}

int CompareNumbers(const Value& a, const Value& b) {
  if (a.kind == Kind::kReal || b.kind == Kind::kReal) return Sign(AsReal(a), AsReal(b));
  if (a.kind == Kind::kDecimal || b.kind == Kind::kDecimal) return Compare(AsDecimal(a), AsDecimal(b));
  if (a.kind == b.kind) return a.kind == Kind::kInt ? Sign(a.integer, b.integer) : Sign(a.whole, b.whole);
  if (a.kind == Kind::kInt) return a.integer < 0 ? -1 : Sign(a.whole, b.whole);
  return b.integer < 0 ? 1 : Sign(a.whole, b.whole);
}

}  // namespace

const char* TypeName(const Value& value) {
  constexpr const char* kOfKind[] = {"NULL", "BIGINT", "BIGINT UNSIGNED", "DOUBLE", "VARCHAR", "DECIMAL"};
  constexpr const char* kOfSubtype[] = {"",    "DATE", "DATETIME", "TIMESTAMP", "TIME",    "ENUM",
                                        "SET", "BIT",  "CHAR",     "JSON",      "GEOMETRY"};
  return value.subtype == Value::Subtype::kPlain ? kOfKind[static_cast<size_t>(value.kind)]
                                                 : kOfSubtype[static_cast<size_t>(value.subtype)];
}

int Compare(const Value& a, const Value& b) {
  if (a.null() || b.null()) return Sign(!a.null(), !b.null());
  if (a.number() && b.number()) return CompareNumbers(a, b);
  if (a.kind != b.kind) return Sign(a.kind, b.kind);
  return Sign(a.bytes.compare(b.bytes), 0);
}

size_t BorrowedBytes(const Row& row) {
  size_t bytes = 0;
  for (const Value& value : row) bytes += value.bytes.size();
  return bytes;
}

KeptRow::KeptRow(const Row& row) : values_(row), bytes_size_(BorrowedBytes(row)) {
  bytes_ = std::make_unique<char[]>(bytes_size_);
  char* next = bytes_.get();
  for (Value& value : values_) {
    if (value.bytes.empty()) continue;
    std::memcpy(next, value.bytes.data(), value.bytes.size());
    value.bytes = ByteView(next, value.bytes.size());
    next += value.bytes.size();
  }
}

}  // namespace orrery::cop
