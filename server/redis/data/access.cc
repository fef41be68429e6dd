#include "server/redis/data/access.h"

#include "api/access/access_denied.h"
#include "runtime/base/span_set.h"
#include "runtime/fiber/long_work.h"
#include "server/redis/data/layout.h"

namespace orrery {
namespace {

constexpr std::string_view kNoPermission = "NOPERM ";

DataScope RedisDatabaseScope(uint32_t database) {
  return {.kind = DataKind::kRedis, .id = database};
}

}  // namespace

Status AsRedisRefusal(const Status& status) {
  if (!IsAccessDenied(status)) return status;
  return {status.code(), status.reason(), std::string(kNoPermission).append(status.message())};
}

Status CheckRedisRow(const Rights& rights, ByteView row, Permissions wanted) {
  YieldAfterWork(WorkOfBytes(row.size()));
  const std::optional<RedisPlaceParts> parts = ParseRedisPlace(row);
  if (!parts) return AsRedisRefusal(rights.CheckClusterAdmin());
  return AsRedisRefusal(rights.CheckKey(RedisDatabaseScope(parts->database), parts->key, wanted));
}

Status CheckRedisRange(const Rights& rights, const RedisRange& range) {
  if (const std::optional<RedisPlaceParts> parts = ParseRedisPlace(range.begin)) {
    const Bytes place = range.begin.substr(0, range.begin.size() - parts->rest.size());
    if (range.end <= BehindRedisKey(place)) return CheckRedisRow(rights, place, kMayRead);
  }
  for (uint32_t database = 0; database < kRedisDatabases; ++database) {
    const KeySpan all = SpanOfPrefix(RedisDatabase(database));
    if (range.begin < all.begin || range.end > all.end) continue;
    return AsRedisRefusal(rights.CheckPrefix(RedisDatabaseScope(database), "", kMayRead));
  }
  return AsRedisRefusal(rights.CheckClusterAdmin());
}

Status CheckRedisKey(const Rights& rights, uint32_t database, const Bytes& key) {
  const DataScope scope = RedisDatabaseScope(database);
  if (rights.AllowsKey(scope, key, kMayRead) || rights.AllowsKey(scope, key, kMayWrite)) return Status::Ok();
  return AsRedisRefusal(AccessDenied("user " + rights.user() + " has no grant on \"" + Printable(key) +
                                     "\" (Redis database " + std::to_string(database) + ")"));
}

}  // namespace orrery
