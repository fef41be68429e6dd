#include "server/redis/data/key_walk.h"
#include "api/limits.h"

namespace orrery {

RedisKeyWalk::RedisKeyWalk(RedisTransaction& transaction, uint32_t database, Bytes from, RedisSlots slots)
    : transaction_(transaction), slots_(slots), position_(from.empty() ? RedisDatabase(database) : std::move(from)) {
  end_ = RedisDatabase(database);
  ++end_.back();
}

Result<std::vector<RedisKeyWalk::Found>> RedisKeyWalk::Next(uint32_t places) {
  ORRERY_ASSIGN_OR_RETURN(const uint64_t now_ms, transaction_.NowMs());
  const RedisRange range{.begin = position_, .end = end_, .limit = places, .bytes_enough = kScanBytesMax};
  ORRERY_ASSIGN_OR_RETURN(const RedisTransaction::Heads heads, transaction_.ScanHeads(range));
  std::vector<Found> found;
  for (const KeyValue& row : heads.rows) {
    YieldAfterWork(WorkOfBytes(4 * row.key.size() + row.value.size()));
    position_ = row.key + '\0';
    std::optional<RedisPlaceParts> parts = ParseRedisPlace(row.key);
    if (!parts) continue;
    if (!parts->rest.empty()) {
      // A collection's, be it still there or not. Its other rows are jumped over.
      position_ = BehindRedisKey(row.key.substr(0, row.key.size() - parts->rest.size()));
      continue;
    }
    Result<RedisRecord> decoded = DecodeRedisRecord(row.value);
    if (!decoded.ok()) continue;
    RedisRecord& record = *decoded;
    Bytes().swap(record.value);
    const bool there = record.ends_ms() > now_ms && slots_.HasKey(parts->key);
    if (there) found.push_back({.key = std::move(parts->key), .place = row.key, .record = std::move(record)});
  }
  ended_ = heads.ended;
  return found;
}

}  // namespace orrery
