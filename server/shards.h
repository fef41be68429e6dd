#pragma once

#include <cstdint>

#include "server/store_config.h"

namespace orrery {

/// Shard k of store n has the id n + k times this.
inline constexpr uint64_t kShardIdStep = 1000;
inline constexpr uint32_t kShardsMax = 64;

/// Shard `number` of a store with several (docs/operate/deployment.md): a store of its own with the next ports and a
/// folder within the first one's, which shares its Redis port. kInvalidArgument if a port would be too high. Requires:
/// `first` has valid addresses, and 0 < number < first.shards. Pure.
Result<ClusterStore> ShardOf(const ClusterStore& first, uint32_t number);

}  // namespace orrery
