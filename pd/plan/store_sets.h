#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <utility>
#include <vector>

#include "pd/plan/outlook.h"
#include "pd/plan/shards.h"
#include "runtime/base/function_ref.h"

namespace orrery {

/// Keeps the regions of a large cluster on few sets of stores, so that each event loop talks to few others and their
/// messages share frames and syncs. It only chooses among moves that balance space anyway: no replica moves for the
/// sake of a set, and repairs ignore sets. Made anew for each round; `outlook` must outlive it. Nothing suspends.
class StoreSets {
 public:
  /// Returns whether moving a replica from `from` to `to` improves the balance enough.
  using Gains = FunctionRef<bool(const StoreOutlook& from, const StoreOutlook& to)>;

  /// Whether the cluster needs sets. A small one does not, because every store has few peers anyway. Neither does one
  /// with shards (pd/plan/shards.h), which form sets of their own.
  static bool AreUseful(const Outlook& outlook);

  explicit StoreSets(const Outlook& outlook);

  /// Accounts for an operator that the current round has made.
  void Note(const Operator& what);

  /// Returns a few regions of `from`, in the order in which it should give them to `to`. Regions come first if another
  /// of their stores shares many regions with `to`, and then if it shares few with `from`.
  std::vector<RegionId> RegionsToGive(const StoreOutlook& from, const StoreOutlook& to) const;

  /// Returns `move`, followed by moves of the other voters to stores that share regions with `move.to`, or else to
  /// empty stores. Each satisfies `gains`, and none brings two replicas closer together. Returns nullopt if such a
  /// store is busy with other moves, in which case the region should wait.
  std::optional<std::vector<ReplicaMove>> WithPeers(const RegionReport& report, ReplicaMove move, Gains gains) const;

 private:
  /// The number of regions that one of the two stores leads and the other follows, once all operators have finished.
  size_t Shared(StoreId a, StoreId b) const;
  size_t SharedWithAll(const StoreOutlook& store, const std::vector<ReplicaMove>& moves) const;
  /// The store to which the replica on `from` should go to accompany `moves`; null if it should stay.
  const StoreOutlook* PeerFor(const RegionReport& report, const StoreOutlook& from,
                              const std::vector<ReplicaMove>& moves, Gains gains) const;

  const Outlook& outlook_;
  /// How operators will change the result of Shared, for each pair of stores. The smaller id is first.
  std::map<std::pair<StoreId, StoreId>, int64_t> changes_;
};

}  // namespace orrery
