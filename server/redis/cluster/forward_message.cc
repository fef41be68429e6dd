#include "server/redis/cluster/forward_message.h"

namespace orrery {
namespace {

constexpr size_t kForwardHeadBytesMax = 48;

}  // namespace

Bytes RedisForwardRequest::Encode() const {
  Bytes bytes;
  bytes.reserve(kForwardHeadBytesMax + work.size());
  Encoder(bytes).Fixed64(id).Fixed64(permits.run).Varint(permits.number).Raw(work);
  return bytes;
}

Result<RedisForwardRequest> RedisForwardRequest::Decode(ByteView bytes) {
  Decoder decoder(bytes);
  const RedisForwardRequest request{.id = decoder.Fixed64(),
                                    .permits = {.run = decoder.Fixed64(), .number = decoder.Varint()},
                                    .work = decoder.Rest()};
  ORRERY_RETURN_IF_ERROR(decoder.Finish("a forwarded Redis command"));
  return request;
}

Bytes RedisForwardReply::Encode() const {
  Bytes bytes;
  bytes.reserve(kForwardHeadBytesMax + commit.key.size() + result.size());
  Encoder(bytes).Fixed8(static_cast<uint8_t>(verdict)).Fixed64(attempt.run).Varint(attempt.number);
  Encoder(bytes).Varint(commit.start.value()).LengthPrefixed(commit.key).Raw(result);
  return bytes;
}

Result<RedisForwardReply> RedisForwardReply::Decode(ByteView bytes) {
  Decoder decoder(bytes);
  RedisForwardReply reply{.verdict = static_cast<Verdict>(decoder.Fixed8()),
                          .attempt = {.run = decoder.Fixed64(), .number = decoder.Varint()},
                          .commit = {.start = Timestamp(decoder.Varint()), .key = Bytes(decoder.LengthPrefixed())},
                          .result = decoder.Rest()};
  ORRERY_RETURN_IF_ERROR(decoder.Finish("the reply to a forwarded Redis command"));
  if (reply.verdict >= Verdict::kDone && reply.verdict <= Verdict::kPart) return reply;
  return Status(StatusCode::kCorruption, "the reply to a forwarded Redis command has an unknown verdict");
}

}  // namespace orrery
