#pragma once

#include <compare>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "runtime/base/bytes.h"
#include "runtime/disk.h"
#include "storage/wal/synced_sizes.h"

/// The journal is one log for all regions of a store, which also replaces RocksDB's write-ahead log. This file has its
/// on-disk formats; see docs/internals/formats.md and docs/internals/decisions/0021-journal.md. Nothing in the
/// namespace suspends.
namespace orrery::journal {

/// Every group of records starts at a file offset that is a multiple of this.
inline constexpr uint64_t kSectorBytes = 512;
inline constexpr size_t kGroupHeaderBytes = 24;
inline constexpr char kCheckpointName[] = "JOURNAL";
inline constexpr std::string_view kSegmentSuffix = ".jnl";

/// The address of a byte in the journal. The generation is the number that names a segment file, and is never reused.
struct Position {
  uint64_t generation = 0;
  uint64_t offset = 0;

  Position operator+(uint64_t bytes) const { return {generation, offset + bytes}; }
  friend auto operator<=>(const Position&, const Position&) = default;
};

/// A range of bytes within one segment file of the journal.
struct Extent {
  Position at;
  uint64_t bytes = 0;

  friend bool operator==(const Extent&, const Extent&) = default;
};

/// The header of a group: the records that one write makes durable. A group is written only after the previous one was
/// synced.
struct GroupHeader {
  /// The number of the group. Numbers are consecutive, but a segment may begin with a copy of the previous group.
  uint64_t sequence = 0;
  uint32_t payload_bytes = 0;
  uint32_t padded_bytes = 0;  ///< The distance from the start of this header to the start of the next.
  uint32_t payload_checksum = 0;
};

/// The checksum covers `salt` and `at`, so that neither old content of a reused file nor a user's value can be mistaken
/// for a header.
Bytes EncodeGroupHeader(const GroupHeader& header, uint64_t salt, Position at);
/// Decodes `bytes`, which were read at `at`. Returns nullopt if no header was written there.
std::optional<GroupHeader> DecodeGroupHeader(ByteView bytes, uint64_t salt, Position at);

/// A group's payload is a series of records, each a one-byte kind and a length-prefixed body. These values are stored.
enum class RecordKind : uint8_t {
  kBatch = 1,  ///< The body is WriteBatch::Encoded.
  /// A batch without log rows, whose large values are replaced by references to the Raft entries that they came from.
  /// The body is the whole batch's CRC-32C (4 bytes), then pairs of length-prefixed bytes and an extent (generation,
  /// offset and size as varints).
  kPatchedBatch = 2,
  /// A table file was ingested. The body is its column family (1 byte), then its first and last key, length-prefixed.
  kIngested = 3,
};

/// The content of the file kCheckpointName, which says where recovery begins. The existence of that file means that the
/// engine has a journal.
struct Checkpoint {
  uint64_t salt = 0;
  /// The first segment that recovery reads. Earlier segments are free, because their live log rows are in tables.
  uint64_t start_generation = 1;
  uint64_t start_sequence = 1;  ///< The number of the first group that recovery reads.
  /// All changes of the groups before this number are in tables, except their log rows.
  uint64_t flushed_sequence = 1;
  SyncedSizes::File manifest;  ///< The number and synced size of the manifest that lists those tables.

  friend bool operator==(const Checkpoint&, const Checkpoint&) = default;
};

Bytes EncodeCheckpoint(const Checkpoint& checkpoint);
/// Fails with kCorruption if the bytes are damaged, and with kVersionMismatch if they have a later format.
Result<Checkpoint> DecodeCheckpoint(ByteView bytes);

/// Checks `format`, the number stored at kFormatKey. kVersionMismatch if this program does not know it; kCorruption if
/// it requires a journal and there is none.
Status CheckStorageFormat(std::string_view folder, uint64_t format, bool has_journal);

std::string CheckpointPath(std::string_view folder);
std::string SegmentPath(std::string_view folder, uint64_t generation);
/// Returns the generation in a segment's file name; nullopt if `name` is not that of a segment.
std::optional<uint64_t> GenerationOf(std::string_view name);

/// Reads extents from segment files, and keeps the last file open. It reads ahead when extents follow each other
/// closely. `disk` must outlive it.
class SegmentFiles {
 public:
  SegmentFiles(Disk& disk, std::string folder) : disk_(disk), folder_(std::move(folder)) {}

  /// Appends the bytes of `extent` to `out`. The file may still change from the offset `settled` on, so `extent` must
  /// end by then. kCorruption if the file is missing or too short; the errors of Disk. Blocks.
  Status Read(const Extent& extent, Bytes& out, uint64_t settled = UINT64_MAX);

 private:
  Disk& disk_;
  std::string folder_;
  std::unique_ptr<File> file_;
  uint64_t generation_ = 0;
  uint64_t last_end_ = 0;  ///< The end offset of the last extent read from `file_`; 0 if there was none.
  uint64_t ahead_at_ = 0;
  Bytes ahead_;
};

}  // namespace orrery::journal
