#pragma once

#include <functional>
#include <map>
#include <set>
#include <utility>

#include "api/region.h"
#include "raft/region/store/helper_queue.h"
#include "raft/region/store/range_index.h"
#include "storage/engine.h"

namespace orrery {

struct StoreParts;

/// The durable record of a replica that this store has removed.
struct Tombstone {
  /// The value of `peer` if the region was merged away, so that its rows belong to another region.
  static constexpr PeerId kMerged{UINT64_MAX};

  PeerId peer;  ///< The highest peer id that the region has had on this store, or kMerged.
  /// True while the rows in [begin, end) are still being deleted.
  bool clearing = false;
  Bytes begin;
  Bytes end;
};
Bytes EncodeTombstone(const Tombstone& tombstone);
Result<Tombstone> DecodeTombstone(ByteView bytes);

/// The replicas that a store is about to remove, is removing, or has removed.
///
/// A replica is gone once its tombstone is durable. A helper fiber then has the engine drop its rows. Its range stays
/// claimed until that is durable, so that no other replica begins there. Only Load suspends.
class ReplicaRemovals {
 public:
  /// The referenced objects must outlive it. `wake` wakes the store's event loop.
  ReplicaRemovals(const StoreParts& parts, RangeIndex& ranges, HelperQueue& helpers, std::function<void()> wake)
      : parts_(parts), ranges_(ranges), helpers_(helpers), wake_(std::move(wake)) {}

  /// Reads the tombstones from the engine. Fails if one cannot be read or decoded.
  Status Load();
  const std::map<RegionId, Tombstone>& tombstones() const { return tombstones_; }
  bool WasMerged(RegionId region) const;
  /// Whether a replica of the region is gone, but its records or rows are still being deleted.
  bool IsLeaving(RegionId region) const { return leaving_.contains(region); }

  /// Queues a replica for the event loop to destroy. The caller must wake the loop.
  void Want(RegionId region) { wanted_.insert(region); }
  bool has_wanted() const { return !wanted_.empty(); }
  std::set<RegionId> TakeWanted() { return std::exchange(wanted_, {}); }

  /// Writes the tombstone, and deletes the log and the rows. Requires: the region's Peer has been destroyed.
  void Remove(RegionId region, const Tombstone& tombstone);
  /// Records in memory the tombstone that the target of a merge has written for `source`.
  void NoteMerged(RegionId source) { tombstones_[source] = Tombstone{.peer = Tombstone::kMerged}; }
  /// Queues a fiber that deletes the rows of the tombstone's range. Requires: the tombstone is durable by its start.
  void ClearRows(RegionId region, const Tombstone& tombstone);

 private:
  const StoreParts& parts_;
  RangeIndex& ranges_;
  HelperQueue& helpers_;
  std::function<void()> wake_;
  std::map<RegionId, Tombstone> tombstones_;
  std::set<RegionId> wanted_;
  std::set<RegionId> leaving_;
};

}  // namespace orrery
