#pragma once

#include <deque>
#include <string>

#include "runtime/fiber/task.h"

namespace orrery {

struct RocksCore;

/// Deletes files for callers that cannot suspend, in jobs, because a deletion can take seconds. Errors are ignored, so
/// it suits only files that the next open would remove too. Owned by the core. Nothing here suspends. Internal.
class FileRemover {
 public:
  explicit FileRemover(RocksCore& core) : core_(core) {}

  /// `path` is as RocksDB knows it. The file need not exist.
  void Add(std::string path);
  /// Begins no more jobs.
  void Stop() { fiber_.Reset(); }
  /// Deletes the files that are left. Blocks. Inside RocksDB, after Stop.
  void Finish();

 private:
  void Remove(const std::string& path);

  RocksCore& core_;
  std::deque<std::string> paths_;
  Task fiber_;
};

}  // namespace orrery
