#pragma once

#include <memory>
#include <optional>

#include "txn/mvcc/long_value_cursor.h"
#include "txn/mvcc/read_view.h"
#include "txn/mvcc/reader.h"

namespace orrery::txn {

/// What a reader finds at one key.
struct SeenRow {
  Bytes row_key;
  std::optional<LockRecord> lock;  ///< It stands in the way; then there is nothing else.
  Bytes value;
  Timestamp commit;  ///< Zero if the reader knew it from a lock.
};

/// One key as `view` shows it; nothing if there is no value. Suspends.
Result<std::optional<SeenRow>> ReadRow(const RegionSnapshot& snapshot, const ReadView& view, ByteView row_key);

/// As ReadRow for a reader at `at`, in the usual case: the key has no lock, its newest record is a put or delete that
/// the reader sees, and all is in memory. The row has no key. No value in the outer optional: only ReadRow can tell.
/// Never suspends.
std::optional<std::optional<SeenRow>> TryReadRow(const RegionSnapshot& snapshot, Timestamp at, ByteView row_key);

/// Walks the keys that a view shows, and those whose locks stand in the way, in order. Long runs of versions are jumped
/// over, and so are runs of deleted keys once a scan has passed them.
class MvccScan {
 public:
  struct Options {
    Bytes begin;  ///< The first row key.
    Bytes end;    ///< The first row key behind; empty: the region's end.
    bool reverse = false;
    bool keys_only = false;
    uint32_t rows_expected = 0;  ///< How many the caller will probably take; 0 if it cannot tell.
  };

  /// `snapshot` outlives it.
  MvccScan(const RegionSnapshot& snapshot, ReadView view, Options options);
  MvccScan(const MvccScan&) = delete;
  MvccScan& operator=(const MvccScan&) = delete;

  /// Nothing at the end. Suspends.
  Result<std::optional<SeenRow>> Next();

 private:
  /// Consecutive keys that no reader from `dead_at` on can see.
  struct DeadRun {
    Bytes first_key;
    Timestamp dead_at;
    uint64_t steps_before = 0;
  };

  Status Begin();
  void Step();
  void ExtendDeadRun(const Bytes& row_key, Timestamp dead_at, uint64_t steps_before);
  void EndDeadRun(std::optional<ByteView> next_key);
  std::optional<SeenRow> TakePlainRow();
  Result<std::optional<Bytes>> NextRowKey() const;
  Result<std::optional<SeenRow>> Look(Bytes row_key);
  Result<std::optional<Version>> TakeVersion(const Bytes& row_key);
  Result<std::optional<Version>> FindForward(const Bytes& row_key);
  Result<std::optional<Version>> FindBackward(const Bytes& row_key);
  void LeaveRow(const Bytes& row_key);
  bool AtVersionOf(const Bytes& row_key) const;

  const RegionSnapshot& snapshot_;
  MvccReader reader_;
  ReadView view_;
  Options options_;
  LongValueCursor values_{snapshot_, options_.begin, options_.end, options_.reverse, options_.rows_expected};
  std::unique_ptr<EngineIterator> locks_;
  std::unique_ptr<EngineIterator> versions_;
  bool begun_ = false;
  uint64_t steps_ = 0;           ///< Of `versions_`.
  bool may_have_newer_ = false;  ///< Whether the key last looked at may have records above the view.
  Timestamp newest_record_;      ///< Of that key, if it has none.
  std::optional<DeadRun> dead_run_;
};

}  // namespace orrery::txn
