#pragma once

#include <memory>
#include <vector>

#include "cli/backup/spill_file.h"
#include "runtime/base/function_ref.h"

namespace orrery::cli {

/// The memory limits of a RecordSorter.
struct SorterOptions {
  size_t run_bytes = size_t{32} << 20;  ///< Sorted in memory at a time, with the index; at most 1 GiB.
  size_t fan_in = 512;                  ///< Runs merged at a time, with 64 KiB each; at least 2.
};

/// Sorts records by key, in memory that does not depend on their number. Of several records with the same key, the last
/// one wins. Call Add for each, then Finish, then Next. All block, with the errors of SpillFile. One thread at a time.
class RecordSorter {
 public:
  /// The views die when it returns.
  using Visit = FunctionRef<void(ByteView key, ByteView value)>;

  /// Further files are created beside `file` if there are more than `fan_in` runs.
  RecordSorter(SpillFile file, const SorterOptions& options);
  ~RecordSorter();
  RecordSorter(const RecordSorter&) = delete;
  RecordSorter& operator=(const RecordSorter&) = delete;

  /// Requires: both are within api/limits.h.
  Status Add(ByteView key, ByteView value);
  Status Finish();
  /// Visits the record with the next key. False: there is none.
  Result<bool> Next(Visit visit);

 private:
  /// A sorted run: records in key order, each key once, at the bytes [begin, end) of the file.
  struct Run {
    uint64_t begin = 0;
    uint64_t end = 0;
  };
  /// The position of a record in `buffer_`, which holds the key and then the value.
  struct Entry {
    uint32_t offset = 0;
    uint32_t key_bytes = 0;
    uint32_t value_bytes = 0;
  };
  class RunWriter;
  class Cursor;
  class Merge;

  Status Spill();
  Status MergePass();

  SpillFile file_;
  SorterOptions options_;
  Bytes buffer_;
  std::vector<Entry> entries_;
  std::vector<Run> runs_;  ///< The oldest first.
  std::unique_ptr<Merge> merge_;
};

}  // namespace orrery::cli
