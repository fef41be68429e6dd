#pragma once

#include <cstdint>
#include <vector>

#include "runtime/base/bytes.h"

namespace orrery {

/// What an entry of raft::EntryKind::kCommand holds: commands of the region's state machine, each with an outcome of
/// its own once the entry is applied. They count only in the version of the region for which they were proposed.
///
///   entry := format(2) region_version:varint count:varint { length-prefixed command }
///
/// Stored in logs and sent between stores: golden test.

/// At most this many commands stand in one entry.
constexpr size_t kCommandsPerEntryMax = 4096;

/// Size of the entry that EncodeEntryTo would write.
size_t EntrySize(uint64_t region_version, const std::vector<Bytes>& commands);
/// Writes exactly EntrySize() bytes. Requires: 1 <= commands.size() <= kCommandsPerEntryMax.
void EncodeEntryTo(uint64_t region_version, const std::vector<Bytes>& commands, char* out);

/// Walks the commands of an entry.
///
///   EntryReader reader(payload);
///   while (reader.Next()) Use(reader.command());
///   if (!reader.status().ok()) ...                   // kCorruption
class EntryReader {
 public:
  /// An empty payload is an entry without commands. kVersionMismatch for an unknown format.
  explicit EntryReader(ByteView payload);

  /// False at the end or after an error.
  bool Next();
  /// Points into the payload.
  ByteView command() const { return command_; }
  const Status& status() const { return status_; }
  uint64_t region_version() const { return region_version_; }
  size_t count() const { return count_; }

 private:
  Decoder decoder_;
  uint64_t region_version_ = 0;
  size_t count_ = 0;
  size_t read_ = 0;
  ByteView command_;
  Status status_;
};

}  // namespace orrery
