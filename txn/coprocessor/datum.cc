#include "txn/coprocessor/datum.h"

#include <bit>

#include "api/keys/keys.h"
#include "runtime/base/assert.h"
#include "txn/coprocessor/decimal.h"

namespace orrery::cop {
namespace {

enum Flag : uint8_t {
  kNull = 0,
  kOrderedBytes = 1,
  kCompactBytes = 2,
  kInt = 3,
  kUnsigned = 4,
  kReal = 5,
  kDecimal = 6,
  kDuration = 7,
  kVarint = 8,
  kUnsignedVarint = 9,
  kJson = 10,
};

constexpr uint64_t kSign = uint64_t{1} << 63;

/// Varints of signed numbers alternate: 0, -1, 1, -2.
uint64_t Alternate(int64_t number) {
  return (static_cast<uint64_t>(number) << 1) ^ static_cast<uint64_t>(number >> 63);
}
int64_t Straighten(uint64_t alternating) {
  return static_cast<int64_t>(alternating >> 1) ^ -static_cast<int64_t>(alternating & 1);
}

uint64_t BitsOf(double real) {
  const auto bits = std::bit_cast<uint64_t>(real);
  return (bits & kSign) != 0 ? ~bits : bits | kSign;
}

Result<Value> Malformed() {
  return Status(StatusCode::kCorruption, "malformed datum");
}

void AppendInt(int64_t integer, DatumForm form, Encoder& out) {
  if (form == DatumForm::kCompact) {
    out.Fixed8(kVarint).Varint(Alternate(integer));
  } else {
    out.Fixed8(form == DatumForm::kDuration ? kDuration : kInt).BigEndian64(static_cast<uint64_t>(integer) ^ kSign);
  }
}

Result<Value> TakeDecimal(ByteView* in) {
  const size_t size = Decimal::StoredSize(in->substr(1));
  if (size == 0) return Malformed();
  const Value value = Value::OfDecimal(in->substr(1, size));
  in->remove_prefix(1 + size);
  return value;
}

/// Behind the flag: a type code, which tells how to find the size of the rest.
Result<Value> TakeJson(ByteView* in) {
  enum Code : uint8_t {
    kObject = 1,
    kArray = 3,
    kLiteral = 4,
    kInt64 = 9,
    kUint64,
    kDouble,
    kString,
    kOpaque,
    kDate,
    kDatetime,
    kTimestamp,
    kTime
  };
  Decoder decoder(in->substr(1));
  switch (decoder.Fixed8()) {
    case kObject:
    case kArray: {
      decoder.Fixed32();                        // The number of elements.
      const uint32_t size = decoder.Fixed32();  // Including these two fields.
      if (size < 8) return Malformed();
      decoder.Raw(size - 8);
      break;
    }
    case kLiteral: decoder.Raw(1); break;
    case kInt64:
    case kUint64:
    case kDouble:
    case kDate:
    case kDatetime:
    case kTimestamp: decoder.Raw(8); break;
    case kTime: decoder.Raw(12); break;
    case kOpaque: decoder.Raw(1); [[fallthrough]];
    case kString: decoder.Raw(decoder.Varint()); break;
    default: return Malformed();
  }
  if (!decoder.ok()) return Malformed();
  Value value = Value::Of(in->substr(1, in->size() - 1 - decoder.remaining()));
  value.subtype = Value::Subtype::kJson;
  in->remove_prefix(1 + value.bytes.size());
  return value;
}

}  // namespace

int64_t OrderedInt(ByteView bytes) {
  return static_cast<int64_t>(OrderedUnsigned(bytes) ^ kSign);
}

uint64_t OrderedUnsigned(ByteView bytes) {
  ORRERY_ASSERT(bytes.size() == sizeof(uint64_t));
  return Decoder(bytes).BigEndian64();
}

double OrderedReal(ByteView bytes) {
  const uint64_t bits = OrderedUnsigned(bytes);
  return std::bit_cast<double>((bits & kSign) != 0 ? bits ^ kSign : ~bits);
}

void AppendDatum(const Value& value, DatumForm form, Bytes& out) {
  Encoder encoder(out);
  if (form == DatumForm::kOrdered && value.subtype == Value::Subtype::kDuration) form = DatumForm::kDuration;
  switch (value.kind) {
    case Value::Kind::kNull: encoder.Fixed8(kNull); return;
    case Value::Kind::kInt: return AppendInt(value.integer, form, encoder);
    case Value::Kind::kUnsigned:
      if (form == DatumForm::kOrdered) {
        encoder.Fixed8(kUnsigned).BigEndian64(value.whole);
      } else {
        encoder.Fixed8(kUnsignedVarint).Varint(value.whole);
      }
      return;
    case Value::Kind::kReal: encoder.Fixed8(kReal).BigEndian64(BitsOf(value.real)); return;
    case Value::Kind::kBytes:
      if (value.subtype == Value::Subtype::kJson) {
        encoder.Fixed8(kJson).Raw(value.bytes);
      } else if (form == DatumForm::kOrdered) {
        encoder.Fixed8(kOrderedBytes);
        AppendMemcomparable(value.bytes, out);
      } else {
        encoder.Fixed8(kCompactBytes).Varint(Alternate(static_cast<int64_t>(value.bytes.size()))).Raw(value.bytes);
      }
      return;
    case Value::Kind::kDecimal: encoder.Fixed8(kDecimal).Raw(value.bytes); return;
  }
  ORRERY_UNREACHABLE("a value of no kind");
}

Result<Value> TakeDatum(ByteView* in, Bytes& unpacked) {
  if (in->empty()) return Malformed();
  const auto flag = static_cast<uint8_t>(in->front());
  if (flag == kDecimal) return TakeDecimal(in);
  if (flag == kJson) return TakeJson(in);
  if (flag == kOrderedBytes) {
    in->remove_prefix(1);
    ORRERY_ASSIGN_OR_RETURN(unpacked, TakeMemcomparable(in));
    return Value::Of(unpacked);
  }
  Decoder decoder(in->substr(1));
  Value value;
  switch (flag) {
    case kNull: break;
    case kCompactBytes: {
      const int64_t size = Straighten(decoder.Varint());
      if (size < 0) return Malformed();
      value = Value::Of(decoder.Raw(static_cast<size_t>(size)));
      break;
    }
    case kInt:
    case kDuration: value = Value::Int(static_cast<int64_t>(decoder.BigEndian64() ^ kSign)); break;
    case kUnsigned: value = Value::Unsigned(decoder.BigEndian64()); break;
    case kReal: {
      const uint64_t bits = decoder.BigEndian64();
      value = Value::Real(std::bit_cast<double>((bits & kSign) != 0 ? bits ^ kSign : ~bits));
      break;
    }
    case kVarint: value = Value::Int(Straighten(decoder.Varint())); break;
    case kUnsignedVarint: value = Value::Unsigned(decoder.Varint()); break;
    default: return Status(StatusCode::kCorruption, "malformed datum: unknown flag " + std::to_string(flag));
  }
  if (!decoder.ok()) return Malformed();
  if (flag == kDuration) value.subtype = Value::Subtype::kDuration;
  in->remove_prefix(in->size() - decoder.remaining());
  return value;
}

}  // namespace orrery::cop
