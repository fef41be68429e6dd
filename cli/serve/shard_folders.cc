#include "cli/serve/shard_folders.h"

#include <fstream>
#include <string>

#include "runtime/disk.h"
#include "server/shards.h"
#include "storage/store_ident.h"

namespace orrery::cli {
namespace {

bool PathExists(const std::filesystem::path& path) {
  std::error_code absent;
  return std::filesystem::exists(path, absent);
}

}  // namespace

std::filesystem::path MarkOfShardFolder(const std::filesystem::path& folder) {
  return folder.native() + ".created";
}

ShardFolder LookAtShardFolder(const std::filesystem::path& folder) {
  const std::filesystem::path mark = MarkOfShardFolder(folder);
  if (PathExists(folder)) {
    if (!PathExists(mark) && PathExists(folder / kStoreIdentFile)) std::ofstream(mark) << "orrery shard\n";
    return ShardFolder::kThere;
  }
  if (PathExists(mark)) return ShardFolder::kLost;
  return PathExists(folder.parent_path() / kStoreIdentFile) ? ShardFolder::kNew : ShardFolder::kAwaitsFirst;
}

std::vector<std::filesystem::path> UnusedShardFolders(const std::filesystem::path& first, uint32_t shards) {
  std::vector<std::filesystem::path> unused;
  for (uint32_t number = shards; number < kShardsMax; ++number) {
    const std::filesystem::path folder = first / (std::string(kShardFolderPrefix) + std::to_string(number));
    if (PathExists(folder / kStoreIdentFile)) unused.push_back(folder);
  }
  return unused;
}

}  // namespace orrery::cli
