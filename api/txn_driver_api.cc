#include "api/txn_driver_api.h"

namespace orrery {
namespace {

constexpr uint8_t kVersion = 2;

Encoder Begin(Bytes& bytes) {
  Encoder encoder(bytes);
  encoder.Fixed8(kVersion);
  return encoder;
}

Status CheckVersion(Decoder& decoder, std::string_view what) {
  if (decoder.Fixed8() == kVersion) return Status::Ok();
  return Status(StatusCode::kCorruption, std::string(what) + ": unknown version");
}

void EncodeWait(const WaitEdge& wait, Encoder& encoder) {
  encoder.Fixed64(wait.waiter.value())
      .Fixed64(wait.holder.value())
      .LengthPrefixed(wait.row_key)
      .LengthPrefixed(wait.tag);
}

WaitEdge DecodeWait(Decoder& decoder) {
  WaitEdge wait;
  wait.waiter = Timestamp(decoder.Fixed64());
  wait.holder = Timestamp(decoder.Fixed64());
  wait.row_key = decoder.LengthPrefixed();
  wait.tag = decoder.LengthPrefixed();
  return wait;
}

}  // namespace

Bytes Encode(const WaitReport& message) {
  Bytes bytes;
  Encoder encoder = Begin(bytes);
  EncodeWait(message.wait, encoder);
  encoder.Fixed8(message.ends ? 1 : 0).Varint(message.remaining_ms);
  return bytes;
}

Result<WaitReport> DecodeWaitReport(ByteView bytes) {
  Decoder decoder(bytes);
  ORRERY_RETURN_IF_ERROR(CheckVersion(decoder, "wait report"));
  WaitReport message{.wait = DecodeWait(decoder)};
  message.ends = decoder.Fixed8() != 0;
  message.remaining_ms = decoder.Varint();
  ORRERY_RETURN_IF_ERROR(decoder.Finish("wait report"));
  return message;
}

Bytes Encode(const WaitCircle& message) {
  Bytes bytes;
  Encoder encoder = Begin(bytes);
  encoder.Varint(message.size());
  for (const WaitEdge& wait : message) EncodeWait(wait, encoder);
  return bytes;
}

Result<WaitCircle> DecodeWaitCircle(ByteView bytes) {
  Decoder decoder(bytes);
  ORRERY_RETURN_IF_ERROR(CheckVersion(decoder, "circle of waits"));
  WaitCircle message;
  for (uint64_t left = decoder.Varint(); left > 0 && decoder.ok(); --left) message.push_back(DecodeWait(decoder));
  ORRERY_RETURN_IF_ERROR(decoder.Finish("circle of waits"));
  return message;
}

Bytes Encode(const GarbageReport& message) {
  Bytes bytes;
  Encoder encoder = Begin(bytes);
  encoder.Varint(message.regions.size());
  for (const GarbageReport::RegionState& state : message.regions) {
    encoder.Varint(state.region.value()).Varint(state.version).Fixed64(state.resolved.value());
  }
  return bytes;
}

Result<GarbageReport> DecodeGarbageReport(ByteView bytes) {
  Decoder decoder(bytes);
  ORRERY_RETURN_IF_ERROR(CheckVersion(decoder, "garbage report"));
  GarbageReport message;
  for (uint64_t left = decoder.Varint(); left > 0 && decoder.ok(); --left) {
    GarbageReport::RegionState& state = message.regions.emplace_back();
    state.region = RegionId(decoder.Varint());
    state.version = decoder.Varint();
    state.resolved = Timestamp(decoder.Fixed64());
  }
  ORRERY_RETURN_IF_ERROR(decoder.Finish("garbage report"));
  return message;
}

Bytes Encode(const GarbageOrders& message) {
  Bytes bytes;
  Begin(bytes).Fixed64(message.safe.value()).Fixed64(message.removable.value());
  return bytes;
}

Result<GarbageOrders> DecodeGarbageOrders(ByteView bytes) {
  Decoder decoder(bytes);
  ORRERY_RETURN_IF_ERROR(CheckVersion(decoder, "garbage orders"));
  GarbageOrders message;
  message.safe = Timestamp(decoder.Fixed64());
  message.removable = Timestamp(decoder.Fixed64());
  ORRERY_RETURN_IF_ERROR(decoder.Finish("garbage orders"));
  return message;
}

}  // namespace orrery
