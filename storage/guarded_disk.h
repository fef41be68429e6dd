#pragma once

#include <map>
#include <mutex>
#include <optional>
#include <string>

#include "runtime/disk.h"

namespace orrery {

struct Runtime;

/// A Disk that keeps the small files at the top of a data directory in memory, so that it can write them anew if they
/// are damaged or lost while the process runs. Nothing else holds a copy of them, and only the next start reads them.
///
/// It guards the key record of an encrypted directory, and every top-level file that is read or written with
/// WriteFileDurably through it. Files of other programs are therefore left alone. So are empty files, a key record
/// whose master key was rotated, and the record of damage, which an operator may delete. Any thread may use it as a
/// Disk.
class GuardedDisk final : public Disk {
 public:
  /// `below` outlives it.
  explicit GuardedDisk(Disk& below);

  /// Writes each file anew that differs from its copy in memory, and logs that. The first call only takes the copies,
  /// so make it soon after the files were found intact. Returns the first error of such a write, which names the file.
  /// Suspends.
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
  /// The outcome of each write, by file. Blocks.
  std::map<std::string, Status> RewriteDamaged();
  /// Nullopt if the file is empty or cannot be read. Blocks.
  std::optional<Bytes> ReadCopy(std::string_view path);
  Status Rewrite(const std::string& path, ByteView content);
  void Forget(std::string_view path);

  Disk& below_;
  std::mutex mutex_;  ///< For the members below, and for changes of the guarded files.
  std::map<std::string, std::optional<Bytes>> copies_;  ///< Nullopt: the next repair takes the copy.
  bool takes_copies_ = false;                           ///< From the first repair on.
};

}  // namespace orrery
