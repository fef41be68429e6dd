#include "server/redis/cluster/relay_message.h"

namespace orrery {
namespace {

/// Added to the format of a message for a shard channel. Earlier releases, which have none, refuse it.
constexpr uint8_t kShardFlag = 64;

}  // namespace

Bytes RedisRelayMessage::Encode() const {
  const uint8_t flag = message->topic == RedisTopic::kShardChannel ? kShardFlag : 0;
  Bytes bytes;
  Encoder encoder(bytes);
  encoder.Fixed8(static_cast<uint8_t>(format) | flag);
  if (format != RedisRelayFormat::kUnnumbered) encoder.Fixed64(sender).Varint(sequence);
  if (format == RedisRelayFormat::kChained) {
    encoder.Varint(after).Fixed64(message->stamp.publisher).Varint(message->stamp.transaction);
  }
  encoder.LengthPrefixed(message->channel).LengthPrefixed(message->text);
  return bytes;
}

Result<RedisRelayMessage> RedisRelayMessage::Decode(ByteView bytes) {
  Decoder decoder(bytes);
  const uint8_t first = decoder.Fixed8();
  const auto message = std::make_shared<RedisMessage>();
  RedisRelayMessage relayed{.format = static_cast<RedisRelayFormat>(first & ~kShardFlag), .message = message};
  if (relayed.format < RedisRelayFormat::kUnnumbered || relayed.format > RedisRelayFormat::kChained) {
    return Status(StatusCode::kCorruption, "Redis pub/sub message: unknown version");
  }
  if ((first & kShardFlag) != 0) message->topic = RedisTopic::kShardChannel;
  if (relayed.format != RedisRelayFormat::kUnnumbered) {
    relayed.sender = decoder.Fixed64();
    relayed.sequence = decoder.Varint();
  }
  if (relayed.format == RedisRelayFormat::kChained) {
    relayed.after = decoder.Varint();
    message->stamp.publisher = decoder.Fixed64();
    message->stamp.transaction = decoder.Varint();
  }
  message->channel = decoder.LengthPrefixed();
  message->text = decoder.LengthPrefixed();
  ORRERY_RETURN_IF_ERROR(decoder.Finish("Redis pub/sub message"));
  return relayed;
}

}  // namespace orrery
