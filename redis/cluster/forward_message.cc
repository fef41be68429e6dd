#include "redis/cluster/forward_message.h"

#include <algorithm>

namespace orrery {
namespace {

constexpr size_t kForwardHeadBytesMax = 64;

void AppendProcessTime(const RedisProcessTime& time, Bytes& out) {
  Encoder(out).Fixed64(time.boot).Varint(static_cast<uint64_t>(time.uptime.count()));
}

RedisProcessTime TakeProcessTime(Decoder& decoder) {
  constexpr uint64_t kUptimeMax = uint64_t{1} << 60;  // Nanoseconds. Sums of a few cannot overflow.
  return {.boot = decoder.Fixed64(), .uptime = Duration(static_cast<int64_t>(std::min(decoder.Varint(), kUptimeMax)))};
}

}  // namespace

Bytes RedisForwardRequest::Encode() const {
  Bytes bytes;
  bytes.reserve(kForwardHeadBytesMax + work.size());
  Encoder(bytes).Fixed64(sender).Varint(slot).Varint(sequence);
  AppendProcessTime(sent, bytes);
  bytes.append(work);
  return bytes;
}

Result<RedisForwardRequest> RedisForwardRequest::Decode(ByteView bytes) {
  Decoder decoder(bytes);
  const RedisForwardRequest request{.sender = decoder.Fixed64(),
                                    .slot = decoder.Varint(),
                                    .sequence = decoder.Varint(),
                                    .sent = TakeProcessTime(decoder),
                                    .work = decoder.Rest()};
  ORRERY_RETURN_IF_ERROR(decoder.Finish("a forwarded Redis command"));
  return request;
}

Bytes RedisForwardReply::Encode() const {
  Bytes bytes;
  bytes.reserve(kForwardHeadBytesMax + result.size());
  Encoder(bytes).Fixed8(static_cast<uint8_t>(verdict));
  AppendProcessTime(now, bytes);
  bytes.append(result);
  return bytes;
}

Result<RedisForwardReply> RedisForwardReply::Decode(ByteView bytes) {
  Decoder decoder(bytes);
  const RedisForwardReply reply{
      .verdict = static_cast<Verdict>(decoder.Fixed8()), .now = TakeProcessTime(decoder), .result = decoder.Rest()};
  ORRERY_RETURN_IF_ERROR(decoder.Finish("the reply to a forwarded Redis command"));
  if (reply.verdict >= Verdict::kDone && reply.verdict <= Verdict::kForgotten) return reply;
  return Status(StatusCode::kCorruption, "the reply to a forwarded Redis command has an unknown verdict");
}

}  // namespace orrery
