#include "server/store_config.h"

#include "runtime/base/check_range.h"

namespace orrery {
Status StoreOptions::Validate() const {
  ORRERY_RETURN_IF_ERROR(region.Validate());
  ORRERY_RETURN_IF_ERROR(engine.Validate());
  ORRERY_RETURN_IF_ERROR(committer.Validate());
  ORRERY_RETURN_IF_ERROR(log.Validate());
  ORRERY_RETURN_IF_ERROR(CheckRange<size_t>("requests_max", requests_max, 1, 1'000'000));
  ORRERY_RETURN_IF_ERROR(CheckRange<size_t>("slow_reads_max", slow_reads_max, 1, 10'000));
  ORRERY_RETURN_IF_ERROR(CheckRange<int64_t>("sync_timeout", sync_timeout / milliseconds(1), 100, 3'600'000, " ms"));
  ORRERY_RETURN_IF_ERROR(CheckRange<int64_t>("load_window", load_window / milliseconds(1), 1000, 3'600'000, " ms"));
  constexpr uint64_t kPoolMax = uint64_t{64} << 30;
  if (memory_bytes != 0)
    ORRERY_RETURN_IF_ERROR(CheckRange<uint64_t>("memory_bytes", memory_bytes, 256 << 20, 64 * kPoolMax));
  ORRERY_RETURN_IF_ERROR(CheckRange<uint64_t>("reserve_bytes", reserve_bytes, 0, 16 * kPoolMax));
  ORRERY_RETURN_IF_ERROR(CheckRange<uint64_t>("write_bytes_max", write_bytes_max, 1 << 10, kPoolMax));
  ORRERY_RETURN_IF_ERROR(CheckRange<uint64_t>("reply_bytes_max", reply_bytes_max, 1 << 10, kPoolMax));
  ORRERY_RETURN_IF_ERROR(CheckRange<uint64_t>("buffer_bytes_max", buffer_bytes_max, 1 << 20, kPoolMax));
  ORRERY_RETURN_IF_ERROR(
      CheckRange<uint64_t>("scrub_bytes_per_second", scrub_bytes_per_second, 64 << 10, 16 * kPoolMax));
  ORRERY_RETURN_IF_ERROR(
      CheckRange<int64_t>("scrub_interval", scrub_interval / milliseconds(1), 0, int64_t{365} * 24 * 3'600'000, " ms"));
  ORRERY_RETURN_IF_ERROR(CheckRange<int64_t>("slow_store", slow_store / milliseconds(1), 0, 3'600'000, " ms"));
  ORRERY_RETURN_IF_ERROR(CheckRange<int64_t>("slow_request", slow_request / milliseconds(1), 0, 3'600'000, " ms"));
  return CheckRange<int64_t>("stop_patience", stop_patience.count(), 0, Duration(hours(1)).count());
}

Status StoreConfig::Validate() const {
  if (!cluster.valid()) return Status(StatusCode::kInvalidArgument, "cluster is 0");
  if (!store.valid()) return Status(StatusCode::kInvalidArgument, "store is 0");
  if (IsClientNode(NodeIdOf(store))) return Status(StatusCode::kInvalidArgument, "store exceeds 2^63 - 1");
  if (auth.required && auth.derive_key == nullptr) {
    return Status(StatusCode::kInvalidArgument, "auth.required is set without a function to check passwords");
  }
  if ((tls.optional_at_status || tls.optional_at_redis) && !auth.required) {
    return Status(StatusCode::kInvalidArgument, "tls.optional_at is set without auth.required");
  }
  return options.Validate();
}

const ClusterStore* ClusterConfig::Find(StoreId id) const {
  for (const ClusterStore& store : stores) {
    if (store.id == id) return &store;
  }
  return nullptr;
}

Result<StoreConfig> ClusterConfig::ForStore(StoreId id, StartMode start) const {
  const ClusterStore* found = Find(id);
  if (found == nullptr) return Status(StatusCode::kNotFound, "the configuration lists no store " + ToString(id));
  StoreConfig config;
  config.cluster = cluster;
  config.store = id;
  config.address = found->address;
  config.status_address = found->status_address;
  config.doors = found->doors;
  for (const ClusterStore& store : stores) config.listed_doors[store.id] = store.doors;
  config.tls = tls;
  config.auth = auth;
  config.requires_certificates = cluster_tls.mode == ClusterTlsMode::kRequire;
  config.redis_redeliver_prefixes = redis_redeliver_prefixes;
  config.redis_simple_layout = redis_simple_layout;
  config.redis_standalone = redis_standalone;
  config.redis_spread_slots = redis_spread_slots;
  config.declared = {
      .stated_settings = stated_settings,
      .cluster_tls_mode = cluster_tls.mode,
      .origin = {found->shard > 0 ? StoreOrigin::Kind::kShard : StoreOrigin::Kind::kListed, found->shard_of}};
  config.start = start;
  config.stores_data = found->stores_data;
  config.options = options;
  config.options.memory_bytes /= found->shards;
  config.declared.shards = found->shards;
  config.declared.shard = found->shard;
  config.placement = placement;
  for (const auto& [label, value] : found->labels) config.placement.labels[label] = value;
  return config;
}

}  // namespace orrery
