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

/// The manifest is RocksDB's log of changes to its set of files. RocksDB publishes a reader only for their sum
/// (offline/live_files.h), and that one takes a manifest that was cut short for a whole one.
namespace orrery {

struct ManifestChange {
  enum class Kind : uint8_t { kAddTable, kRemoveTable, kAddBlobs, kBlobGarbage, kCloseLog, kRemoveLogsBefore };

  Kind kind = Kind::kAddTable;
  uint64_t file = 0;              ///< The number in its name.
  std::optional<uint64_t> level;  ///< Of a table.
  std::optional<uint64_t> bytes;  ///< Of a new table, of blobs, or that are synced of a log.
};

/// One record.
struct ManifestEdit {
  uint64_t offset = 0;  ///< In bytes.
  uint64_t family = 0;  ///< As ColumnFamily numbers them.
  std::optional<std::string> new_family;
  std::optional<uint64_t> log_number;  ///< Older write-ahead logs hold nothing that the family's tables lack.
  std::optional<uint64_t> next_file;
  std::optional<uint64_t> last_sequence;
  std::vector<ManifestChange> changes;
};

struct ManifestSummary {
  std::string name;  ///< Within the data directory.
  uint64_t bytes = 0;
  uint64_t edits = 0;
  /// Where a last record begins that is not whole. A crash may leave one, cut short or with holes, and it is ignored.
  std::optional<uint64_t> torn_at;
};

/// Gives the records of the current manifest to `visit`, in order, and returns its first error. `disk` is the data
/// directory. Holds the file in memory. kCorruption, naming the file, after the records before the damage; also if it
/// lacks records that `SYNCED` or the write-ahead logs prove to have existed. kIoError. Blocks.
Result<ManifestSummary> ReadManifest(Disk& disk, FunctionRef<Status(const ManifestEdit&)> visit);
/// The same without a visitor.
Result<ManifestSummary> CheckManifest(Disk& disk);
/// kCorruption, naming the file, unless the manifest in the engine's `folder` is whole or has a torn last record that
/// may never have been synced. Ok if there is no CURRENT file. The errors of Disk. Blocks.
Status CheckManifestBeforeOpen(Disk& disk, const std::string& folder);
/// Where a torn last record begins. The whole size if there is none, or if there is damage before it. Pure.
uint64_t ManifestBytesBeforeTornEnd(ByteView manifest);
/// The number in a manifest's name; nullopt if `path` is that of another file. Pure.
std::optional<uint64_t> ManifestNumberOf(std::string_view path);

}  // namespace orrery
