#pragma once

#include <memory>
#include <optional>

#include "raft/region/region_snapshot.h"
#include "txn/mvcc/records.h"
#include "txn/mvcc/version_key.h"

namespace orrery::txn {

/// Reads locks and versions of single keys from one state of a region, which outlives it. Rows must lie in the region.
/// Every function suspends when something is not in memory. kCorruption: what is stored is no such record.
class MvccReader {
 public:
  explicit MvccReader(const RegionSnapshot& snapshot) : snapshot_(snapshot) {}

  Result<std::optional<LockRecord>> Lock(ByteView row_key) const;
  /// The record whose commit timestamp is exactly `at`.
  Result<std::optional<Version>> CommitAt(ByteView row_key, Timestamp at) const;
  /// The newest put or delete at or below `at`.
  Result<std::optional<Version>> ChangeAt(ByteView row_key, Timestamp at) const;
  /// What a put wrote. Requires: `put` stands at the key and is one.
  Result<Bytes> ValueOf(ByteView row_key, CommitRecord put) const;
  /// What a lock will write. Requires: it is a put.
  Result<Bytes> ValueOf(ByteView row_key, const LockRecord& put) const;

 private:
  Result<Bytes> LongValue(ByteView row_key, Timestamp start) const;

  const RegionSnapshot& snapshot_;
};

/// Walks the records of one key, newest first, from `from` downwards. The snapshot and the key outlive it.
class VersionWalk {
 public:
  VersionWalk(const RegionSnapshot& snapshot, ByteView row_key, Timestamp from)
      : snapshot_(snapshot), row_key_(row_key), from_(from) {}

  /// Nothing behind the oldest. Suspends.
  Result<std::optional<Version>> Next();

 private:
  const RegionSnapshot& snapshot_;
  ByteView row_key_;
  Timestamp from_;  ///< Zero: nothing is left.
  bool begun_ = false;
  std::unique_ptr<EngineIterator> row_;  ///< Most walks end at the newest record, which needs none.
};

}  // namespace orrery::txn
