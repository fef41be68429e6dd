#pragma once

#include <functional>
#include <map>
#include <utility>
#include <vector>

#include "server/store/txn/version_counts.h"
#include "txn/garbage.h"

namespace orrery {

class Peer;
class Store;

/// Returns the transactional key range of each replica of `store`, for VersionCounts::Align. Does not suspend.
std::vector<KeySpan> CountedKeysOf(const Store& store);

/// Searches the replicas of a store for old versions, as far as their credit in VersionCounts allows, and removes them
/// where the store leads. A follower searches only a range that is no longer written, to learn that it is clean. Only
/// one fiber may use it.
class VersionSweeper {
 public:
  /// The arguments must outlive it. `soon` returns the deadline for one proposal to a region's log.
  VersionSweeper(Store& store, txn::Leaders& leaders, VersionCounts& counts, std::function<Deadline()> soon)
      : store_(store), leaders_(leaders), counts_(counts), soon_(std::move(soon)) {}

  /// Runs one round that removes old versions up to `removable`. It reads a bounded number of live rows, and the next
  /// round continues from there. If `is_urgent`, searches need no credit. Returns the regions that failed, with errors
  /// of the engine and of txn::Commands. Suspends.
  std::map<RegionId, Status> SweepRound(Timestamp removable, bool is_urgent);

 private:
  /// Returns a region's replica and counts. Both are null unless the replica is readable and has a range of its own.
  std::pair<Peer*, RangeVersions*> Find(RegionId region);
  Status Sweep(RegionId region, bool is_urgent);
  Status Remove(RegionId region, std::vector<Bytes> row_keys);
  /// Asserts, in simulations, that one region's count of versions is not too low. Each call checks the next region.
  void Audit();

  Store& store_;
  txn::Leaders& leaders_;
  VersionCounts& counts_;
  std::function<Deadline()> soon_;
  Timestamp removable_;
  uint64_t rows_left_ = 0;  ///< The number of live rows that this round may still read.
  RegionId last_;           ///< The region that was searched last. The next round begins after it.
  RegionId audited_;
};

}  // namespace orrery
