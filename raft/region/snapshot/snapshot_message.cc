#include "raft/region/snapshot/snapshot_message.h"

namespace orrery {
namespace {

constexpr uint8_t kVersion = 2;
constexpr uint8_t kFillVersion = 3;

bool NamesItsState(const SnapshotMessage& message) {
  return message.kind == SnapshotMessageKind::kChunk || message.sequence == 0;
}

}  // namespace

Bytes EncodeSnapshotMessage(const SnapshotMessage& message) {
  Bytes bytes;
  bytes.reserve(128 + message.install.size() + message.chunk.size());
  Encoder encoder(bytes);
  encoder.Fixed8(message.is_fill ? kFillVersion : kVersion);
  encoder.Fixed8(static_cast<uint8_t>(message.kind)).Fixed64(message.cluster.value());
  EncodeLife(message.from, encoder);
  EncodeLife(message.to, encoder);
  encoder.Varint(message.region.value()).Fixed64(message.stream).Varint(message.sequence);
  switch (message.kind) {
    case SnapshotMessageKind::kChunk:
    case SnapshotMessageKind::kPart:
      if (NamesItsState(message)) EncodeRegion(message.state_of, encoder.LengthPrefixed(message.install));
      encoder.LengthPrefixed(message.chunk);
      break;
    case SnapshotMessageKind::kTaken: encoder.Fixed8(message.complete ? 1 : 0); break;
    case SnapshotMessageKind::kRefuse:
    case SnapshotMessageKind::kProbe:
    case SnapshotMessageKind::kNoneMissing:
    case SnapshotMessageKind::kMissing: break;
  }
  return bytes;
}

Result<SnapshotMessage> DecodeSnapshotMessage(ByteView bytes) {
  Decoder decoder(bytes);
  const uint8_t version = decoder.Fixed8();
  if (decoder.ok() && version != kVersion && version != kFillVersion) {
    return Status(StatusCode::kVersionMismatch, "snapshot message has format " + std::to_string(version));
  }
  SnapshotMessage message;
  message.is_fill = version == kFillVersion;
  message.kind = static_cast<SnapshotMessageKind>(decoder.Fixed8());
  message.cluster = ClusterId(decoder.Fixed64());
  message.from = DecodeLife(decoder);
  message.to = DecodeLife(decoder);
  message.region = RegionId(decoder.Varint());
  message.stream = decoder.Fixed64();
  message.sequence = decoder.Varint();
  switch (message.kind) {
    case SnapshotMessageKind::kChunk:
    case SnapshotMessageKind::kPart:
      if (NamesItsState(message)) {
        message.install = decoder.LengthPrefixed();
        message.state_of = DecodeRegion(decoder);
      }
      message.chunk = decoder.LengthPrefixed();
      break;
    case SnapshotMessageKind::kTaken: message.complete = decoder.Fixed8() == 1; break;
    case SnapshotMessageKind::kRefuse:
    case SnapshotMessageKind::kProbe:
    case SnapshotMessageKind::kNoneMissing:
    case SnapshotMessageKind::kMissing: break;
    default: return Status(StatusCode::kCorruption, "snapshot message: unknown kind");
  }
  ORRERY_RETURN_IF_ERROR(decoder.Finish("snapshot message"));
  return message;
}

}  // namespace orrery
