#pragma once

#include <cstddef>
#include <cstdint>

namespace orrery {

/// Tracks the file reads of one RocksScope that must not wait for the disk. The host serves them from the operating
/// system's page cache, up to a budget, and refuses all others. RocksDB takes a refusal for an I/O error and does not
/// always pass it on, so after a refusal every result and every iterator of the scope is void, whatever its status
/// says.
///
/// It belongs to the thread of its scope. Nothing here suspends.
class NoWaitReads {
 public:
  explicit NoWaitReads(size_t bytes_max) : bytes_max_(bytes_max) {}

  /// For the host: whether it may try to read `bytes` more.
  bool Allows(size_t bytes) const { return !was_refused_ && bytes <= bytes_max_ - bytes_; }
  /// For the host. Requires: Allows(bytes).
  void NoteServed(size_t bytes) {
    ++served_;
    bytes_ += bytes;
  }
  void NoteRefused() { was_refused_ = true; }

  bool was_refused() const { return was_refused_; }
  /// The reads that were served, and their total size.
  uint32_t served() const { return served_; }
  size_t bytes() const { return bytes_; }

 private:
  const size_t bytes_max_;
  size_t bytes_ = 0;
  uint32_t served_ = 0;
  bool was_refused_ = false;
};

}  // namespace orrery
