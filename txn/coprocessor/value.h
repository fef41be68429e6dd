#pragma once

#include <cstdint>
#include <memory>
#include <vector>

#include "runtime/base/bytes.h"

/// SQL's values as the coprocessor handles them.
namespace orrery::cop {

/// One value. Bytes are borrowed: whoever gives out a value says for how long.
struct Value {
  enum class Kind : uint8_t {
    kNull,
    kInt,
    kUnsigned,  ///< Also times, as MySQL packs them: they compare as numbers.
    kReal,
    kBytes,
    kDecimal,  ///< Bytes as Decimal::Encode writes them.
  };

  /// The SQL type, where the representation alone would mislead a function.
  enum class Subtype : uint8_t {
    kPlain,
    kDate,
    kDatetime,
    kTimestamp,  ///< Always in UTC.
    kDuration,   ///< Nanoseconds.
    kEnum,
    kSet,
    kBit,
    kChar,
    kJson,  ///< Bytes in TiDB's binary form.
    kGeometry,
  };

  Kind kind = Kind::kNull;
  Subtype subtype = Subtype::kPlain;  ///< kPlain for null.
  int32_t collation = 0;              ///< Of a string, as CollationOf takes it.
  union {
    int64_t integer = 0;
    uint64_t whole;
    double real;
  };
  ByteView bytes = {};

  static Value Int(int64_t integer) {
    Value value{.kind = Kind::kInt};
    value.integer = integer;
    return value;
  }
  static Value Unsigned(uint64_t whole) {
    Value value{.kind = Kind::kUnsigned};
    value.whole = whole;
    return value;
  }
  static Value Real(double real) {
    Value value{.kind = Kind::kReal};
    value.real = real;
    return value;
  }
  static Value Of(ByteView bytes) { return Value{.kind = Kind::kBytes, .bytes = bytes}; }
  static Value OfDecimal(ByteView bytes) { return Value{.kind = Kind::kDecimal, .bytes = bytes}; }
  static Value Bool(bool truth) { return Int(truth ? 1 : 0); }

  bool null() const { return kind == Kind::kNull; }
  bool number() const { return kind != Kind::kNull && kind != Kind::kBytes; }
  bool temporal() const { return subtype >= Subtype::kDate && subtype <= Subtype::kDuration; }
  /// It can be returned and counted, but no function understands its bytes.
  bool opaque() const { return subtype == Subtype::kJson || subtype == Subtype::kGeometry; }
};

/// The name of its SQL type, for error messages.
const char* TypeName(const Value& value);
/// Below 0: `a` comes first. Null comes before everything; numbers of all kinds compare as numbers. What is not
/// comparable has some order, too.
int Compare(const Value& a, const Value& b);

using Row = std::vector<Value>;

/// The size of all bytes that its values borrow.
size_t BorrowedBytes(const Row& row);

/// A row that owns its bytes.
class KeptRow {
 public:
  explicit KeptRow(const Row& row);

  const Row& values() const { return values_; }
  /// What it takes in memory.
  size_t memory() const { return sizeof(KeptRow) + values_.size() * sizeof(Value) + bytes_size_; }

 private:
  Row values_;
  size_t bytes_size_ = 0;
  std::unique_ptr<char[]> bytes_;
};

}  // namespace orrery::cop
