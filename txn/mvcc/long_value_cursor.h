#pragma once

#include <memory>

#include "txn/mvcc/reader.h"

namespace orrery::txn {

/// Finds the long values of a scan's rows by walking beside it, which costs a third of looking each one up. Where old
/// versions or very large values lie in the way, it looks them up after all.
class LongValueCursor {
 public:
  /// For row keys in [begin, end), as MvccScan::Options has them. `snapshot`, `begin` and `end` outlive it.
  LongValueCursor(const RegionSnapshot& snapshot, ByteView begin, ByteView end, bool reverse, uint32_t rows_expected);

  /// As MvccReader::ValueOf. Requires: row keys come in the scan's order. Suspends.
  Result<Bytes> ValueOf(ByteView row_key, CommitRecord put);

 private:
  /// Whether `rows_` now stands at that version. Suspends.
  bool Reach(ByteView row_key, Timestamp start);

  const RegionSnapshot& snapshot_;
  const ByteView begin_;
  const ByteView end_;
  const bool reverse_;
  const uint32_t rows_expected_;
  std::unique_ptr<EngineIterator> rows_;  ///< Null until a walk begins, and after one has lost its way.
  uint64_t lookups_left_;                 ///< Before the next walk.
  uint64_t lookups_after_miss_ = 0;
};

}  // namespace orrery::txn
