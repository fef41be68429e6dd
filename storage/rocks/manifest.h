#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "runtime/base/bytes.h"
#include "runtime/base/function_ref.h"

namespace orrery {
class Disk;
}

/// Reads the manifest, which is RocksDB's log of changes to its set of files. RocksDB's public reader gives only the
/// resulting set (offline/live_files.h), and does not notice that a manifest was truncated.
namespace orrery {

/// One change to the engine's set of table, blob and log files.
struct ManifestChange {
  enum class Kind : uint8_t { kAddTable, kRemoveTable, kAddBlobs, kBlobGarbage, kCloseLog, kRemoveLogsBefore };

  Kind kind = Kind::kAddTable;
  uint64_t file = 0;              ///< The number in the file's name.
  std::optional<uint64_t> level;  ///< The level of a table; absent for other files.
  /// The size of a new table, of new or garbage blobs, or of the synced part of a log; otherwise absent.
  std::optional<uint64_t> bytes;
};

/// One record of the manifest.
struct ManifestEdit {
  uint64_t offset = 0;  ///< The record's byte offset in the file.
  uint64_t family = 0;  ///< The column family that it changes, as a value of ColumnFamily.
  std::optional<std::string> new_family;
  std::optional<uint64_t> log_number;  ///< Older write-ahead logs hold nothing that the family's tables lack.
  std::optional<uint64_t> next_file;
  std::optional<uint64_t> last_sequence;
  std::vector<ManifestChange> changes;
};

/// Describes a manifest file that was read to its end.
struct ManifestSummary {
  std::string name;  ///< The file's path within the data directory.
  uint64_t bytes = 0;
  uint64_t edits = 0;
  /// The offset of a torn last record; absent if there is none. A crash may leave one, truncated or with holes, and it
  /// is ignored.
  std::optional<uint64_t> torn_at;
};

/// Calls `visit` with each record of the current manifest, in order, and returns its first error. `disk` is the data
/// directory. Reads the file into memory. At damage it fails with kCorruption, naming the file, after visiting the
/// earlier records. It also does so if `SYNCED` or the write-ahead logs prove that records are missing. kIoError.
/// Blocks.
Result<ManifestSummary> ReadManifest(Disk& disk, FunctionRef<Status(const ManifestEdit&)> visit);
/// Checks the manifest as ReadManifest does, without visiting its records.
Result<ManifestSummary> CheckManifest(Disk& disk);
/// kCorruption, naming the file, unless the manifest in the engine's `folder` is whole or has a torn last record that
/// may never have been synced. Ok if there is no CURRENT file. The errors of Disk. Blocks.
Status CheckManifestBeforeOpen(Disk& disk, const std::string& folder);
/// The offset of a torn last record. Returns the whole size if there is none, or if earlier records are damaged. Pure.
uint64_t ManifestBytesBeforeTornEnd(ByteView manifest);
/// The number in a manifest's name; nullopt if `path` is that of another file. Pure.
std::optional<uint64_t> ManifestNumberOf(std::string_view path);

}  // namespace orrery
