#include "cli/serve/shard_folders.h"

#include <atomic>
#include <string>

#include "runtime/real/real_disk.h"
#include "server/shards.h"
#include "storage/store_ident.h"

namespace orrery::cli {
namespace {

bool PathExists(const std::filesystem::path& path) {
  std::error_code absent;
  return std::filesystem::exists(path, absent);
}

/// After a failure the next look tries again.
void WriteShardMark(const std::filesystem::path& mark) {
  const std::atomic<bool> ended = false;
  RealDisk(mark.parent_path(), &ended).WriteFileDurably(mark.filename().native(), "orrery shard\n").IgnoreError();
}

}  // namespace

std::filesystem::path MarkOfShardFolder(const std::filesystem::path& folder) {
  return folder.native() + ".created";
}

ShardFolder LookAtShardFolder(const std::filesystem::path& folder) {
  const std::filesystem::path mark = MarkOfShardFolder(folder);
  if (PathExists(folder)) {
    if (!PathExists(mark) && PathExists(folder / kStoreIdentFile)) WriteShardMark(mark);
    return ShardFolder::kThere;
  }
  if (PathExists(mark)) return ShardFolder::kLost;
  return PathExists(folder.parent_path() / kStoreIdentFile) ? ShardFolder::kNew : ShardFolder::kAwaitsFirst;
}

uint32_t CountShards(const std::filesystem::path& first) {
  for (uint32_t number = kShardsMax - 1; number > 0; --number) {
    const std::filesystem::path folder = first / ShardFolderName(number);
    if (PathExists(folder / kStoreIdentFile) || PathExists(MarkOfShardFolder(folder))) return number + 1;
  }
  return 1;
}

std::vector<std::filesystem::path> UnusedShardFolders(const std::filesystem::path& first, uint32_t shards) {
  std::vector<std::filesystem::path> unused;
  for (uint32_t number = shards; number < kShardsMax; ++number) {
    const std::filesystem::path folder = first / ShardFolderName(number);
    if (PathExists(folder / kStoreIdentFile)) unused.push_back(folder);
  }
  return unused;
}

}  // namespace orrery::cli
