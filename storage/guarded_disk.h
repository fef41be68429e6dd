#pragma once

#include <map>
#include <mutex>
#include <optional>
#include <string>

#include "runtime/disk.h"

namespace orrery {

struct Runtime;

/// A Disk that keeps copies of the small top-level files of a data directory in memory, so that it can rewrite them if
/// they are damaged or lost while the process runs. These files have no other copy, and only the next start reads them.
///
/// It guards the key record of an encrypted directory, and every top-level file that is read through it or written with
/// WriteFileDurably. It therefore leaves the files of other programs alone. It also does not restore empty files, a key
/// record whose master key was rotated, or the damage record, which an operator may delete. Any thread may use it as a
/// Disk.
class GuardedDisk final : public Disk {
 public:
  /// `below` must outlive this object.
  explicit GuardedDisk(Disk& below);

  /// Rewrites and logs each file that differs from its copy in memory. The first call only takes the copies, so make it
  /// soon after the files were found intact. Returns the first write error, which names the file. Suspends.
  Status Repair(Runtime& runtime);

  Result<std::unique_ptr<File>> Open(std::string_view path, OpenMode mode) override;
  Status Rename(std::string_view from, std::string_view to) override;
  Status Reuse(std::string_view from, std::string_view to) override;
  Status Remove(std::string_view path) override;
  Status MakeDirectory(std::string_view path) override { return below_.MakeDirectory(path); }
  Status SyncDirectory(std::string_view path) override { return below_.SyncDirectory(path); }
  Result<std::vector<std::string>> List(std::string_view path) override { return below_.List(path); }
  Result<bool> Exists(std::string_view path) override { return below_.Exists(path); }
  std::optional<uint64_t> FreeBytes() override { return below_.FreeBytes(); }
  uint64_t UsedBytes() override { return below_.UsedBytes(); }

 private:
  /// Rewrites the files that differ from their copies. Returns the status of each write, by path. Blocks.
  std::map<std::string, Status> RewriteDamaged();
  /// Returns the file's content; nullopt if it is empty or cannot be read. Blocks.
  std::optional<Bytes> ReadCopy(std::string_view path);
  Status Rewrite(const std::string& path, ByteView content);
  void Forget(std::string_view path);

  Disk& below_;
  std::mutex mutex_;  ///< Guards the members below, and changes to the guarded files.
  /// The content of each guarded file, by path. Nullopt means that the next Repair takes the copy.
  std::map<std::string, std::optional<Bytes>> copies_;
  bool takes_copies_ = false;  ///< True once Repair has been called.
};

}  // namespace orrery
