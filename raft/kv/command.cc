#include "raft/kv/command.h"

namespace orrery {
namespace {

constexpr uint8_t kVersion = 1;
constexpr uint8_t kNamed = 1;
constexpr uint8_t kComparisonFailed = 2;
constexpr uint8_t kErases = 4;
constexpr size_t kHeadBytesMax = 48;  // Everything before the rows.
constexpr size_t kRowBytesMax = 12;   // Everything of a row but key and value, of usual sizes.

/// The store's own families are none of a region's business.
bool HoldsRegionRows(uint8_t family) {
  return family >= static_cast<uint8_t>(ColumnFamily::kData) && family < kColumnFamilyCount;
}

Status Malformed(std::string_view what) {
  return Status(StatusCode::kCorruption, "data command: " + std::string(what));
}

Encoder Begin(DataCommandKind kind, Bytes& bytes) {
  Encoder encoder(bytes);
  encoder.Fixed8(kVersion).Fixed8(static_cast<uint8_t>(kind));
  return encoder;
}

void EncodeName(const WriteId& id, uint8_t flags, Encoder& encoder) {
  ORRERY_ASSERT(CheckWriteId(id).ok());
  encoder.Fixed8(id.named() ? flags | kNamed : flags);
  if (!id.named()) return;
  encoder.Varint(id.session.opened_ms).Fixed64(id.session.random);
  encoder.Varint(id.number).Varint(id.number - id.lowest_unanswered);
}

Status DecodeName(Decoder& decoder, uint8_t flags, DataCommand& command) {
  if ((flags & ~(kNamed | kComparisonFailed)) != 0 && flags != kErases) return Malformed("unknown flags");
  command.comparison_failed = (flags & kComparisonFailed) != 0;
  if ((flags & kNamed) == 0) return command.comparison_failed ? Malformed("closes no number") : Status::Ok();
  command.id.session.opened_ms = decoder.Varint();
  command.id.session.random = decoder.Fixed64();
  command.id.number = decoder.Varint();
  const uint64_t ahead = decoder.Varint();
  if (command.id.number <= ahead) return Malformed("a number that no write can have");
  command.id.lowest_unanswered = command.id.number - ahead;
  if (const Status valid = CheckWriteId(command.id); !valid.ok()) return Malformed(valid.message());
  return Status::Ok();
}

Status DecodeRows(Decoder& decoder, DataCommand& command) {
  const uint64_t count = decoder.Varint();
  if (command.comparison_failed && count > 0) return Malformed("a failed comparison changes rows");
  // Two bytes at least for each: a malicious count must not reserve memory.
  if (count > decoder.remaining() / 2) return Malformed("more rows than its bytes can hold");
  command.rows.reserve(count);
  for (uint64_t i = 0; i < count && decoder.ok(); ++i) {
    const uint8_t change = decoder.Fixed8();
    if (!HoldsRegionRows(change / 2)) return Malformed("a row in a family without regions");
    RowChangeView& row = command.rows.emplace_back();
    row.family = static_cast<ColumnFamily>(change / 2);
    row.key = decoder.LengthPrefixed();
    if (change % 2 == 0) row.value = decoder.LengthPrefixed();
  }
  return Status::Ok();
}

Status DecodeWrite(Decoder& decoder, DataCommand& command) {
  const uint8_t flags = decoder.Fixed8();
  ORRERY_RETURN_IF_ERROR(DecodeName(decoder, flags, command));
  ORRERY_RETURN_IF_ERROR(DecodeRows(decoder, command));
  if (flags != kErases) return Status::Ok();
  ORRERY_ASSIGN_OR_RETURN(command.erased, DecodeErasedRange(decoder));
  return Status::Ok();
}

Bytes EncodeRows(const WriteId& id, uint8_t flags, std::span<const RowChange> rows) {
  size_t size = kHeadBytesMax;
  for (const RowChange& row : rows) size += kRowBytesMax + row.key.size() + (row.value ? row.value->size() : 0);
  Bytes bytes;
  bytes.reserve(size);
  Encoder encoder = Begin(DataCommandKind::kWrite, bytes);
  EncodeName(id, flags, encoder);
  encoder.Varint(rows.size());
  for (const RowChange& row : rows) {
    const auto family = static_cast<uint8_t>(row.family);
    ORRERY_ASSERT(HoldsRegionRows(family));
    encoder.Fixed8(static_cast<uint8_t>(family * 2 + (row.value ? 0 : 1))).LengthPrefixed(row.key);
    if (row.value) encoder.LengthPrefixed(*row.value);
  }
  return bytes;
}

}  // namespace

Bytes EncodeWrite(const WriteId& id, std::span<const RowChange> rows) {
  return EncodeRows(id, 0, rows);
}

Bytes EncodeErasure(std::span<const RowChange> rows, const ErasedRange& erased) {
  Bytes bytes = EncodeRows(WriteId(), kErases, rows);
  Encoder encoder(bytes);
  EncodeErasedRange(erased, encoder);
  return bytes;
}

Bytes EncodeFailedComparison(const WriteId& id) {
  ORRERY_ASSERT(id.named());
  Bytes bytes;
  Encoder encoder = Begin(DataCommandKind::kWrite, bytes);
  EncodeName(id, kComparisonFailed, encoder);
  encoder.Varint(0);
  return bytes;
}

Bytes EncodeClock(uint64_t ms) {
  Bytes bytes;
  Begin(DataCommandKind::kClock, bytes).Varint(ms);
  return bytes;
}

Bytes EncodeGarbage(const GarbagePoints& points) {
  ORRERY_ASSERT(points.removed <= points.safe);
  Bytes bytes;
  Begin(DataCommandKind::kGarbage, bytes).Varint(points.safe.value()).Varint(points.removed.value());
  return bytes;
}

Bytes EncodeFenceChange(const Fence& change) {
  ORRERY_ASSERT(change.Validate().ok());
  Bytes bytes;
  Encoder encoder = Begin(DataCommandKind::kFence, bytes);
  EncodeFence(change, encoder);
  return bytes;
}

Status DecodeDataCommand(ByteView bytes, DataCommand& command) {
  command.id = WriteId();
  command.comparison_failed = false;
  command.rows.clear();
  command.erased.reset();
  command.clock_ms = 0;
  command.garbage = GarbagePoints();
  Decoder decoder(bytes);
  const uint8_t version = decoder.Fixed8();
  if (decoder.ok() && version != kVersion) {
    return Status(StatusCode::kVersionMismatch, "data command has format " + std::to_string(version) + ", known is 1");
  }
  command.kind = static_cast<DataCommandKind>(decoder.Fixed8());
  switch (command.kind) {
    case DataCommandKind::kWrite: ORRERY_RETURN_IF_ERROR(DecodeWrite(decoder, command)); break;
    case DataCommandKind::kClock: command.clock_ms = decoder.Varint(); break;
    case DataCommandKind::kGarbage:
      command.garbage.safe = Timestamp(decoder.Varint());
      command.garbage.removed = Timestamp(decoder.Varint());
      if (command.garbage.removed > command.garbage.safe) return Malformed("removes what is needed");
      break;
    case DataCommandKind::kFence: {
      ORRERY_ASSIGN_OR_RETURN(command.fence, DecodeFence(decoder));
      break;
    }
    default: return Malformed("unknown kind");
  }
  return decoder.Finish("data command");
}

}  // namespace orrery
