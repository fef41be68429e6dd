#pragma once

#include <memory>

#include "txn/mvcc/reader.h"

namespace orrery::txn {

/// Reads the long values of a scan's rows with a second iterator that advances with the scan, which costs a third of
/// looking up each one. It falls back to lookups where old versions or very large values are in the way.
class LongValueCursor {
 public:
  /// Serves a scan of the row keys in [begin, end), as in MvccScan::Options. `snapshot`, `begin` and `end` must outlive
  /// the cursor.
  LongValueCursor(const RegionSnapshot& snapshot, ByteView begin, ByteView end, bool reverse, uint32_t rows_expected);

  /// Returns the value of `put`, like MvccReader::ValueOf. Requires: row keys come in the scan's order. Suspends.
  Result<Bytes> ValueOf(ByteView row_key, CommitRecord put);

 private:
  /// Advances `rows_` a few steps towards the value written at `start`. Returns whether it got there. Suspends.
  bool Reach(ByteView row_key, Timestamp start);

  const RegionSnapshot& snapshot_;
  const ByteView begin_;
  const ByteView end_;
  const bool reverse_;
  const uint32_t rows_expected_;
  std::unique_ptr<EngineIterator> rows_;  ///< Null before the first use, and after falling back to lookups.
  uint64_t lookups_left_;                 ///< The number of point lookups to make before trying the iterator again.
  uint64_t lookups_after_miss_ = 0;
};

}  // namespace orrery::txn
