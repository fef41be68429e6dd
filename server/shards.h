#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "server/store_config.h"

namespace orrery {

/// Shard k of store n has the id n + k times this.
inline constexpr uint64_t kShardIdStep = 1000;
inline constexpr uint32_t kShardsMax = 64;
inline constexpr uint64_t kShardMemoryBytesMin = uint64_t{256} << 20;

/// The name of the folder of shard `number`, within the first shard's. Pure.
std::string ShardFolderName(uint32_t number);

/// Adds `by` to the port of `address`, unless that is empty. kInvalidArgument if the port would be too high. Requires:
/// a valid address. Pure.
Status RaisePort(std::string& address, uint32_t by);
/// Returns which further shard of the store at `first` would have `address`, and 0 if none would. Pure.
uint32_t ShardNumberOf(std::string_view address, std::string_view first);

/// Shard `number` of a store with several (docs/operate/deployment.md): a store of its own with the next ports and a
/// folder within the first one's, which shares its Redis port. kInvalidArgument if a port would be too high. Requires:
/// `first` has valid addresses, and 0 < number < first.shards. Pure.
Result<ClusterStore> ShardOf(const ClusterStore& first, uint32_t number);

}  // namespace orrery
