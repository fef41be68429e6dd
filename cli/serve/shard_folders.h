#pragma once

#include <cstdint>
#include <filesystem>
#include <vector>

/// Finds the data directories of further shards, which lie within that of the first. A marker file beside each records
/// that it has existed, so that a missing directory is not mistaken for a new shard. Every function blocks.
namespace orrery::cli {

enum class ShardFolder {
  kThere,
  kNew,
  kAwaitsFirst,  ///< The first shard has no data yet, or its disk is not mounted.
  kLost,
};

/// Also leaves the mark, if the shard has data by now.
ShardFolder LookAtShardFolder(const std::filesystem::path& folder);
std::filesystem::path MarkOfShardFolder(const std::filesystem::path& folder);

/// One more than the highest number of a shard that `first` has had.
uint32_t CountShards(const std::filesystem::path& first);
/// Those in `first` with data, from shard number `shards` on.
std::vector<std::filesystem::path> UnusedShardFolders(const std::filesystem::path& first, uint32_t shards);

}  // namespace orrery::cli
