#pragma once

#include <cstdint>
#include <span>
#include <string>

#include "runtime/base/bytes.h"
#include "runtime/real/file_descriptor.h"
#include "runtime/real/os_encryption.h"

namespace orrery::cli {

/// A temporary file without a name: its space is freed however the process ends, and it is encrypted with a key that
/// only this object has. Every call blocks. Errors name the directory; a full disk is kNoSpace.
class SpillFile {
 public:
  /// kInvalidArgument if no file can be created in `directory`.
  static Result<SpillFile> Create(const std::string& directory);

  /// One thread at a time.
  Status Append(ByteView plain);
  /// Fills all of `out`. Several threads may read at once.
  Status ReadAt(uint64_t offset, std::span<char> out) const;
  uint64_t size_bytes() const { return size_bytes_; }
  const std::string& directory() const { return directory_; }

 private:
  SpillFile(std::string directory, FileDescriptor fd) : directory_(std::move(directory)), fd_(std::move(fd)) {}

  std::string directory_;
  FileDescriptor fd_;
  encryption::Key key_{encryption::Draw(encryption::OsEntropy, encryption::Key::kBytes)};
  uint64_t size_bytes_ = 0;
};

}  // namespace orrery::cli
