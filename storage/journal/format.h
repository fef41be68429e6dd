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

/// The journal: one log for all regions of a store, which also takes the place of RocksDB's write-ahead log. This file
/// has its stored forms; see docs/internals/formats.md and docs/internals/decisions/0021-journal.md. Nothing in the
/// namespace suspends.
namespace orrery::journal {

/// Groups start at multiples of this.
inline constexpr uint64_t kSectorBytes = 512;
inline constexpr size_t kGroupHeaderBytes = 24;
inline constexpr char kCheckpointName[] = "JOURNAL";
inline constexpr std::string_view kSegmentSuffix = ".jnl";

/// A byte of the journal. A segment's generation is its file name, and is never used twice.
struct Position {
  uint64_t generation = 0;
  uint64_t offset = 0;

  Position operator+(uint64_t bytes) const { return {generation, offset + bytes}; }
  friend auto operator<=>(const Position&, const Position&) = default;
};

struct Extent {
  Position at;
  uint64_t bytes = 0;

  friend bool operator==(const Extent&, const Extent&) = default;
};

/// A group is what one write makes durable. It is written only after the group before it was synced.
struct GroupHeader {
  uint64_t sequence = 0;  ///< Consecutive, except that a segment may begin with a copy of the group before it.
  uint32_t payload_bytes = 0;
  uint32_t padded_bytes = 0;  ///< From this header to the next.
  uint32_t payload_checksum = 0;
};

/// The checksum covers `salt` and `at`, so that neither an older use of the file nor a user's value passes for one.
Bytes EncodeGroupHeader(const GroupHeader& header, uint64_t salt, Position at);
/// Of the bytes at `at`; nullopt if no header was written there.
std::optional<GroupHeader> DecodeGroupHeader(ByteView bytes, uint64_t salt, Position at);

/// A group's payload is a series of records: kind (1), and a length-prefixed body. The numbers are stored.
enum class RecordKind : uint8_t {
  kBatch = 1,  ///< WriteBatch::Encoded.
  /// The same without log rows, and with large values left in the entries that they came from: its CRC-32C (4), then
  /// pieces of length-prefixed bytes and an extent (generation, offset and bytes as varints).
  kPatchedBatch = 2,
  kIngested = 3,  ///< A table has entered the engine: family (1), and its first and last key, length-prefixed.
};

/// Says where recovery begins. That the file exists means that the engine has a journal.
struct Checkpoint {
  uint64_t salt = 0;
  uint64_t start_generation = 1;  ///< Earlier segments are free: their live log rows are in tables.
  uint64_t start_sequence = 1;    ///< Of the first group from there on.
  uint64_t flushed_sequence = 1;  ///< Of earlier groups, everything but the log rows is in tables.
  SyncedSizes::File manifest;     ///< The manifest that names these tables.

  friend bool operator==(const Checkpoint&, const Checkpoint&) = default;
};

Bytes EncodeCheckpoint(const Checkpoint& checkpoint);
/// kCorruption; kVersionMismatch.
Result<Checkpoint> DecodeCheckpoint(ByteView bytes);

/// Of the number at kFormatKey. kVersionMismatch if it is a later one; kCorruption if it needs a journal and there is
/// none.
Status CheckStorageFormat(std::string_view folder, uint64_t format, bool has_journal);

std::string CheckpointPath(std::string_view folder);
std::string SegmentPath(std::string_view folder, uint64_t generation);
/// nullopt if `name` is not that of a segment.
std::optional<uint64_t> GenerationOf(std::string_view name);

/// Reads from segments, and keeps the last one open. It reads ahead of extents that follow each other closely. `disk`
/// outlives it.
class SegmentFiles {
 public:
  SegmentFiles(Disk& disk, std::string folder) : disk_(disk), folder_(std::move(folder)) {}

  /// Appends to `out`. The file may still change from the offset `settled` on, which is not within `extent`.
  /// kCorruption if the file is missing or too short; the errors of Disk. Blocks.
  Status Read(const Extent& extent, Bytes& out, uint64_t settled = UINT64_MAX);

 private:
  Disk& disk_;
  std::string folder_;
  std::unique_ptr<File> file_;
  uint64_t generation_ = 0;
  uint64_t last_end_ = 0;  ///< Of the last extent in that file; 0 if there was none.
  uint64_t ahead_at_ = 0;
  Bytes ahead_;
};

}  // namespace orrery::journal
