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

/// The transactional keys of the replicas of `store`, for VersionCounts::Align. Does not suspend.
std::vector<KeySpan> CountedKeysOf(const Store& store);

/// Searches the replicas of a store for old versions, as far as their counts pay for it, and removes them where the
/// store leads. A follower searches only a range that is no longer written, to learn that it is clean. One fiber uses
/// it.
class VersionSweeper {
 public:
  /// The arguments outlive it. `soon` gives the deadline of a step in a region's log.
  VersionSweeper(Store& store, txn::Leaders& leaders, VersionCounts& counts, std::function<Deadline()> soon)
      : store_(store), leaders_(leaders), counts_(counts), soon_(std::move(soon)) {}

  /// Versions up to `removable` may go. Reads a bounded number of rows that stay; the next round goes on from there.
  /// If it `is_urgent`, searches do not wait for payment.
  /// Returns the regions that have failed, with errors of the engine and of txn::Commands. Suspends.
  std::map<RegionId, Status> SweepRound(Timestamp removable, bool is_urgent);

 private:
  /// Both null unless the replica can be read, and has a range of its own.
  std::pair<Peer*, RangeVersions*> Find(RegionId region);
  Status Sweep(RegionId region, bool is_urgent);
  Status Remove(RegionId region, std::vector<Bytes> row_keys);
  /// For simulations: asserts that the count of the next region is not too low.
  void Audit();

  Store& store_;
  txn::Leaders& leaders_;
  VersionCounts& counts_;
  std::function<Deadline()> soon_;
  Timestamp removable_;
  uint64_t rows_left_ = 0;  ///< For this round.
  RegionId last_;           ///< The next round begins behind it.
  RegionId audited_;
};

}  // namespace orrery
