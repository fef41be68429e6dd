#pragma once

#include <cstdint>
#include <span>
#include <string>

#include "runtime/base/bytes.h"
#include "runtime/real/file_descriptor.h"

namespace orrery::cli {

/// A temporary file without a name: its space is freed however the process ends. Every call blocks. Errors name the
/// directory; a full disk is kNoSpace.
class SpillFile {
 public:
  /// kInvalidArgument if no file can be created in `directory`.
  static Result<SpillFile> Create(const std::string& directory);

  /// One thread at a time.
  Status Append(ByteView bytes);
  /// Fills all of `out`. Several threads may read at once.
  Status ReadAt(uint64_t offset, std::span<char> out) const;
  uint64_t size_bytes() const { return size_bytes_; }
  const std::string& directory() const { return directory_; }

 private:
  SpillFile(std::string directory, FileDescriptor fd) : directory_(std::move(directory)), fd_(std::move(fd)) {}

  std::string directory_;
  FileDescriptor fd_;
  uint64_t size_bytes_ = 0;
};

}  // namespace orrery::cli
