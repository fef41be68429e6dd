#include "sim/disk/file_loss.h"

#include <fmt/core.h>

#include <memory>
#include <utility>

#include "sim/disk/directory_tree.h"
#include "sim/heap_account.h"

namespace orrery::sim {
namespace {

struct FileBefore {
  std::string path;
  std::shared_ptr<DiskNode> node;
  Bytes content;
  DiskNode::Span unsynced;
};

std::string ByteCountText(uint64_t bytes) {
  return fmt::format("{} byte{}", bytes, bytes == 1 ? "" : "s");
}

}  // namespace

std::string FileLoss::ToString() const {
  if (synced_bytes == 0) {
    return fmt::format("lost {} of {} that it had not synced{}", ByteCountText(unsynced_bytes), path,
                       lost_name ? ", and the file's name" : "");
  }
  const std::string_view cause = disk_lies   ? "its disk ignores fsync"
                                 : lost_name ? "its folder had not been synced"
                                             : "an earlier fsync of the file had failed";
  return fmt::format("lost {} of {} that it had synced{}: {}", ByteCountText(synced_bytes), path,
                     lost_name ? ", and the file's name" : "", cause);
}

std::vector<FileLoss> MeasureLosses(const DirectoryTree& tree, bool disk_lies, FunctionRef<void()> lose_power) {
  const HeapAccount::Scope of_the_disk(0);
  std::vector<FileBefore> files;
  tree.ForEachFile([&](const std::string& path, const DiskNode& file) {
    files.push_back({path, tree.Find(path), file.image.live(), file.unsynced});
  });
  lose_power();
  std::vector<FileLoss> losses;
  for (const FileBefore& before : files) {
    FileLoss loss{.path = before.path, .lost_name = tree.Find(before.path) != before.node, .disk_lies = disk_lies};
    const ByteView after = loss.lost_name ? ByteView() : ByteView(before.node->image.live());
    if (after == before.content) continue;
    for (uint64_t at = 0; at < before.content.size(); ++at) {
      if (at < after.size() && after[at] == before.content[at]) continue;
      ++(at >= before.unsynced.begin && at < before.unsynced.end ? loss.unsynced_bytes : loss.synced_bytes);
    }
    if (loss.synced_bytes + loss.unsynced_bytes > 0) losses.push_back(std::move(loss));
  }
  return losses;
}

}  // namespace orrery::sim
