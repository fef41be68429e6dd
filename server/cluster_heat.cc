#include "server/cluster_heat.h"

#include "api/keys/keys.h"
#include "server/redis/data/layout.h"

namespace orrery {

DataKey DataKey::OfRow(ByteView row_key) {
  const Result<RowKeyParts> parts = ParseRowKey(row_key);
  if (!parts.ok()) return {.kind = "unknown", .key = Bytes(row_key)};
  const uint32_t keyspace = parts->keyspace.id;
  if (parts->mode == KeyMode::kRaw) return {.kind = "raw", .key = parts->user_key, .keyspace = keyspace};
  const std::optional<RedisPlaceParts> place = ParseRedisPlace(parts->user_key);
  if (!place || keyspace != 0) return {.kind = "txn", .key = parts->user_key, .keyspace = keyspace};
  return {.kind = "redis", .key = place->key, .database = place->database};
}

Bytes DataKey::Row() const {
  if (kind == "raw") return RowKey(KeyMode::kRaw, Keyspace{keyspace}, key);
  return RowKey(KeyMode::kTransactional, Keyspace{keyspace}, kind == "redis" ? RedisPlace(database, key) : key);
}

void ClusterHeat::Add(const TrafficReport& report) {
  const auto window = static_cast<double>(report.window.count());
  const auto add = [window](const auto& hot, RequestRate& rate) {
    rate.reads += static_cast<double>(hot.reads) / window;
    rate.writes += static_cast<double>(hot.writes) / window;
  };
  for (const HotKey& key : report.keys) add(key, keys[DataKey::OfRow(key.row_key)]);
  for (const HotRegion& region : report.regions) add(region, regions[region.region]);
  for (const KeyLimit& limit : report.limits) limits[DataKey::OfRow(limit.row_key)] = limit.per_second;
  refused += report.refused;
}

}  // namespace orrery
