#include "server/redis/commands/streams/stream_ids.h"

#include <algorithm>

#include "server/redis/commands/arguments.h"
#include "server/redis/commands/command.h"

namespace orrery {
namespace {

Status InvalidStreamId() {
  return RedisError("ERR Invalid stream ID specified as stream command argument");
}

}  // namespace

RedisStreamId NextStreamId(const RedisStreamId& id) {
  return id.sequence == UINT64_MAX ? RedisStreamId{.ms = id.ms + 1} : RedisStreamId{id.ms, id.sequence + 1};
}

Bytes StreamIdText(const RedisStreamId& id) {
  return std::to_string(id.ms) + "-" + std::to_string(id.sequence);
}

Result<RedisStreamId> ParseStreamId(ByteView text, uint64_t sequence) {
  constexpr size_t kTextBytesMax = 127;
  if (text.size() > kTextBytesMax) return InvalidStreamId();
  YieldAfterWork();
  const size_t dash = text.find('-');
  const std::optional<uint64_t> ms = ParseUnsigned(text.substr(0, dash));
  const std::optional<uint64_t> behind = dash == ByteView::npos ? sequence : ParseUnsigned(text.substr(dash + 1));
  if (!ms || !behind) return InvalidStreamId();
  return RedisStreamId{.ms = *ms, .sequence = *behind};
}

Result<RedisStreamId> ParseStreamBound(ByteView text, uint64_t sequence) {
  if (text == "-") return RedisStreamId();
  if (text == "+") return kRedisStreamIdMax;
  return ParseStreamId(text, sequence);
}

Result<RedisStreamId> ParseStreamRangeEnd(ByteView text, bool is_last) {
  const uint64_t sequence = is_last ? UINT64_MAX : 0;
  if (!text.starts_with('(')) return ParseStreamBound(text, sequence);
  ORRERY_ASSIGN_OR_RETURN(const RedisStreamId id, ParseStreamId(text.substr(1), sequence));
  if (id == (is_last ? RedisStreamId() : kRedisStreamIdMax)) {
    return RedisError(is_last ? "ERR invalid end ID for the interval" : "ERR invalid start ID for the interval");
  }
  if (!is_last) return NextStreamId(id);
  return id.sequence == 0 ? RedisStreamId{id.ms - 1, UINT64_MAX} : RedisStreamId{id.ms, id.sequence - 1};
}

Bytes OrderedStreamId(const RedisStreamId& id) {
  return NumberBytes(id.ms) + NumberBytes(id.sequence);
}

RedisStreamId StreamIdOf(ByteView ordered) {
  return {.ms = NumberOf(ordered), .sequence = NumberOf(ordered.substr(std::min(ordered.size(), sizeof(uint64_t))))};
}

void EncodeStreamId(Encoder& encoder, const RedisStreamId& id) {
  encoder.Varint(id.ms).Varint(id.sequence);
}

RedisStreamId DecodeStreamId(Decoder& decoder) {
  return {.ms = decoder.Varint(), .sequence = decoder.Varint()};
}

}  // namespace orrery
