#include "server/redis/commands/scan.h"

#include <algorithm>

#include "server/redis/cluster/queries.h"
#include "server/redis/commands/arguments.h"
#include "server/redis/commands/cluster_scopes.h"
#include "server/redis/commands/shared.h"

namespace orrery {
namespace {

constexpr int64_t kCountMax = 10'000;
/// Begins the position of a cursor that covers only some slots. No scope begins like this.
constexpr ByteView kSlotsCursorMark = "slots:";

/// Removes the slots from a cursor's position, if it has any.
Result<RedisSlots> TakeCursorSlots(Bytes& position) {
  RedisSlots slots;
  if (!position.starts_with(kSlotsCursorMark)) return slots;
  Decoder decoder(ByteView(position).substr(kSlotsCursorMark.size()));
  slots.first = static_cast<uint32_t>(decoder.Varint());
  slots.last = static_cast<uint32_t>(decoder.Varint());
  Bytes rest(decoder.LengthPrefixed());
  ORRERY_RETURN_IF_ERROR(decoder.Finish("Redis cursor"));
  position = std::move(rest);
  return slots;
}

}  // namespace

uint64_t KeepScanCursor(const RedisCall& call, const Bytes& position, RedisSlots slots) {
  if (slots.is_whole()) return call.shared.cursors.Keep(position);
  Bytes marked(kSlotsCursorMark);
  Encoder(marked).Varint(slots.first).Varint(slots.last).LengthPrefixed(position);
  return call.shared.cursors.Keep(marked);
}

Result<RedisScan> ParseScan(const RedisCall& call, size_t cursor, ByteView scope) {
  RedisScan scan;
  const std::optional<uint64_t> number = ParseUnsigned(call[cursor]);
  if (!number) return RedisError("ERR invalid cursor");
  if (*number != 0) {
    std::optional<Bytes> position = FindRedisCursor(call.shared, *number);
    if (!position) {
      return RedisError("ERR invalid cursor: it is unknown or has expired; restart the scan from 0");
    }
    ORRERY_ASSIGN_OR_RETURN(scan.slots, TakeCursorSlots(*position));
    if (!position->starts_with(scope))
      return RedisError("ERR invalid cursor: it belongs to another database or kind of scan");
    scan.position = *position;
  } else {
    ORRERY_ASSIGN_OR_RETURN(scan.slots, RedisSlotsCoveredBy(call));
  }
  size_t end_of_pairs = call.size();
  const bool odd = (call.size() - cursor) % 2 == 0;
  if (odd && call.command.name == "hscan" && IsWord(call.words.back(), "NOVALUES")) {
    scan.fields = true;
    --end_of_pairs;
  }
  for (size_t i = cursor + 1; i < end_of_pairs; i += 2) {
    if (i + 1 == end_of_pairs) return RedisSyntaxError();
    const Bytes& value = call[i + 1];
    if (IsWord(call[i], "MATCH")) {
      scan.pattern = value;
    } else if (IsWord(call[i], "COUNT")) {
      ORRERY_ASSIGN_OR_RETURN(const int64_t count, RequireInteger(value));
      if (count < 1) return RedisSyntaxError();
      scan.count = static_cast<uint32_t>(std::min(count, kCountMax));
    } else if (IsWord(call[i], "TYPE") && call.command.name == "scan") {
      scan.type = ToLower(value);
    } else {
      return RedisSyntaxError();
    }
  }
  return scan;
}

}  // namespace orrery
