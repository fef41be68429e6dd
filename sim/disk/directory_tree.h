#pragma once

#include <algorithm>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "runtime/base/status.h"
#include "sim/disk/file_image.h"

namespace orrery::sim {

/// A file or a folder. Folders hold their entries twice: as operations see them, and as on disk.
struct DiskNode {
  using Entries = std::map<std::string, std::shared_ptr<DiskNode>, std::less<>>;
  /// The smallest range of bytes that holds all that were added.
  struct Span {
    uint64_t begin = UINT64_MAX;
    uint64_t end = 0;

    void Add(uint64_t from, uint64_t to) {
      begin = std::min(begin, from);
      end = std::max(end, to);
    }
  };

  bool is_directory = false;
  bool has_rot = false;     ///< Bytes that a checksum covers were changed.
  uint64_t operations = 0;  ///< Operations on this file so far: the local count that keys its draws.
  FileImage image;
  Span unsynced;  ///< Changed since the last Sync that said ok, whatever that made durable. Only reports read it.
  Entries live;
  Entries durable;
};

/// The names of one disk and the changes to them that are not durable yet. Only changes to the same name become durable
/// in the order in which they were made, and a rename does so as a whole.
class DirectoryTree {
 public:
  /// With `keeps_order` all changes become durable in order, as on a file system that commits one journal.
  explicit DirectoryTree(bool keeps_order = false);

  /// The node at a path, or null. Paths are relative, "." and "" are the root, slashes may repeat.
  std::shared_ptr<DiskNode> Find(std::string_view path) const;
  /// Each of these answers kNotFound for a missing folder or source, kAlreadyExists for a taken target,
  /// kInvalidArgument for a path that goes up, and names the path.
  Result<std::shared_ptr<DiskNode>> Create(std::string_view path, bool is_directory);
  Status Link(std::string_view from, std::string_view to);
  Status Rename(std::string_view from, std::string_view to);
  /// A folder must be empty.
  Status Remove(std::string_view path);

  /// Makes the changes to this folder's entries durable. The folder's own name is an entry of its parent.
  void SyncDirectory(const DiskNode& folder);
  /// Whether a power loss would leave the name with what it stands for now; not of the folders above it.
  bool IsDurable(std::string_view path) const;
  uint64_t pending() const { return journal_.size(); }
  /// Some of the pending changes become durable, and the others are undone. Returns how many were undone.
  uint64_t LosePower(Random random);

  /// Visits all files in the order of their live paths; a file with two names comes twice.
  void ForEachFile(const std::function<void(const std::string& path, DiskNode& file)>& visit) const;
  DirectoryTree Clone() const;

 private:
  /// One name set to a node (or to none) in a folder. A rename is two of them that survive together.
  struct Edit {
    std::shared_ptr<DiskNode> folder;
    std::string name;
    std::shared_ptr<DiskNode> node;
  };
  struct Change {
    std::vector<Edit> edits;
  };
  struct Place {
    std::shared_ptr<DiskNode> folder;
    std::string name;
  };

  Result<Place> Locate(std::string_view path) const;
  void Apply(Change change);
  /// Makes the chosen changes durable, with the earlier ones that they depend on.
  void Harden(std::vector<bool> chosen);

  bool keeps_order_;
  std::shared_ptr<DiskNode> root_;
  std::vector<Change> journal_;
};

}  // namespace orrery::sim
