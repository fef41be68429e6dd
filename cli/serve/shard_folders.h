#pragma once

#include <cstdint>
#include <filesystem>
#include <vector>

/// The data directories of further shards, within that of the first. Beside each stands a mark once it has existed, so
/// that one which is missing is not taken for a new shard. Every function blocks.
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

/// Those in `first` with data, from shard number `shards` on.
std::vector<std::filesystem::path> UnusedShardFolders(const std::filesystem::path& first, uint32_t shards);

}  // namespace orrery::cli
