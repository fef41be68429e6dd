#pragma once

#include <string>

#include "runtime/base/status.h"
#include "runtime/real/file_descriptor.h"

namespace orrery::inspect {

/// Keeps writers out of a data directory until it is destroyed, without creating or changing a file. Readers share it.
/// It holds "process.lock", which keeps a store from starting, and RocksDB's "engine/LOCK", which still does so if the
/// first file is missing, as in some copies, or unreadable. Nothing here waits.
class ReaderLock {
 public:
  /// kAlreadyExists names the process that uses the directory. kIoError.
  static Result<ReaderLock> Take(const std::string& directory);

  /// kAlreadyExists if there was no file to lock and a writer has come since: what was read may be inconsistent.
  Status CheckUndisturbed() const;

 private:
  explicit ReaderLock(std::string directory) : directory_(std::move(directory)) {}

  std::string directory_;
  FileDescriptor process_;
  FileDescriptor engine_;
};

}  // namespace orrery::inspect
