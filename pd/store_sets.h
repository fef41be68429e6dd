#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <utility>
#include <vector>

#include "pd/outlook.h"
#include "pd/shards.h"
#include "runtime/base/function_ref.h"

namespace orrery {

/// Keeps the regions of a large cluster on few sets of stores, so that each event loop talks to few others and their
/// messages share frames and syncs. It only chooses among moves that balance space anyway: no replica moves for the
/// sake of a set, and repairs ignore sets. Made anew for each round; `outlook` must outlive it. Nothing suspends.
class StoreSets {
 public:
  /// Whether moving a replica between the two gains enough.
  using Gains = FunctionRef<bool(const StoreOutlook& from, const StoreOutlook& to)>;

  /// In a small cluster every store has few peers anyway, and shards (pd/shards.h) make sets of their own.
  static bool AreUseful(const Outlook& outlook);

  explicit StoreSets(const Outlook& outlook);

  /// The round has made this operator.
  void Note(const Operator& what);

  /// A few regions of `from`, in the order in which it should give them to `to`: first those with a store that has most
  /// in common with `to`, then those with one that has least in common with `from`.
  std::vector<RegionId> RegionsToGive(const StoreOutlook& from, const StoreOutlook& to) const;

  /// That move, followed by those that bring other voters to the stores with which `move.to` shares regions, or else to
  /// empty ones. Each of them gains, and none brings two replicas closer together. Nothing if such a store is busy with
  /// other moves: the region should wait for it.
  std::optional<std::vector<ReplicaMove>> WithPeers(const RegionReport& report, ReplicaMove move, Gains gains) const;

 private:
  /// Regions that one of them leads and the other follows, once the operators are finished.
  size_t Shared(StoreId a, StoreId b) const;
  size_t SharedWithAll(const StoreOutlook& store, const std::vector<ReplicaMove>& moves) const;
  /// Where the replica on `from` should go to be with `moves`; nullptr if it should stay.
  const StoreOutlook* PeerFor(const RegionReport& report, const StoreOutlook& from,
                              const std::vector<ReplicaMove>& moves, Gains gains) const;

  const Outlook& outlook_;
  std::map<std::pair<StoreId, StoreId>, int64_t> changes_;  ///< Of Shared, by operators. The smaller id first.
};

}  // namespace orrery
