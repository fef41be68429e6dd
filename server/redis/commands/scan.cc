#include "server/redis/commands/scan.h"

#include <algorithm>

#include "server/redis/cluster/queries.h"
#include "server/redis/commands/arguments.h"
#include "server/redis/commands/shared.h"

namespace orrery {
namespace {

constexpr int64_t kCountMax = 10'000;

}  // namespace

Result<RedisScan> ParseScan(const RedisCall& call, size_t cursor, ByteView scope) {
  RedisScan scan;
  const std::optional<uint64_t> number = ParseUnsigned(call[cursor]);
  if (!number) return RedisError("ERR invalid cursor");
  if (*number != 0) {
    const std::optional<Bytes> position = FindRedisCursor(call.shared, *number);
    if (!position) {
      return RedisError("ERR invalid cursor: it is unknown or has expired; restart the scan from 0");
    }
    if (!position->starts_with(scope))
      return RedisError("ERR invalid cursor: it belongs to another database or kind of scan");
    scan.position = *position;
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
