#pragma once

#include <map>
#include <set>
#include <string_view>

#include "faults/cluster/region_budget.h"

namespace orrery::faults {

class SimCluster;

/// Knows which stores of a simulated cluster have lost or damaged their durable state, how much more of that the
/// cluster must survive, and who repairs it: the store itself, the placement driver or the operator.
class DamageLedger {
 public:
  /// `cluster` outlives it.
  explicit DamageLedger(SimCluster& cluster);

  /// Members whose durable state cannot be trusted until they are replaced: lost disks, rotten bytes.
  const std::set<StoreId>& damaged() const { return damaged_; }
  /// The stores that are switched off for good.
  const std::set<StoreId>& absent() const { return absent_; }
  /// Whether its disk holds damage, so that it may find corruption. A new disk holds none.
  bool IsRotten(StoreId store) const { return rotten_.contains(store); }
  /// Whether it must get rid of that damage by itself.
  bool MustRebuild(StoreId store) const { return rebuilding_.contains(store); }
  /// How often a store was replaced or repaired.
  uint64_t replaced() const { return replaced_; }

  /// Whether one more member may lose durable state: what Raft promises to survive is a minority of them.
  bool MayDamage(StoreId store) const;
  /// Before the operator takes a voter from a region. False: a store is damaged, so the region needs them all.
  bool TryShrink(RegionId region);
  /// Says that `store` was given damage it may notice at any time. Requires: a member.
  void MarkDamaged(StoreId store);
  /// Records damage that checksums show. If stores scrub and rebuild themselves, the operator leaves the repair to
  /// them.
  void MarkRotten(StoreId store);
  /// The operator will replace those too.
  void StopAwaitingRebuilds() { rebuilding_.clear(); }
  /// Says that the damage of `store` must be noticed when it starts. Requires: down.
  void MarkMustRefuse(StoreId store);
  /// The disk is empty from now on and the store comes back as a new one. Requires: MayDamage or no member.
  void LoseDisk(StoreId store);
  /// The store loses power and never starts again. Requires: a placement driver.
  void SwitchOff(StoreId store);
  /// A member whose state cannot be trusted loses its disk and comes back as a new one, if it did not already.
  void ReplaceIfDamaged(StoreId store);

  /// The store has another directory from now on, which is sound.
  void OnDirectoryReplaced(StoreId store);
  /// The placement driver has removed the store, so with --rejoin it may set its data aside, even under its old id.
  void OnRemoved(StoreId store) { removed_.insert(store); }
  /// Notices that the store has given up its data. Called from within a turn.
  void OnDirectoryOpen(StoreId store);
  /// The store has chosen to leave, for a while or for good; `what` says how.
  void OnLeavesForRepair(StoreId store, std::string_view what);
  /// The operator has put `new_store` in the place of `old_store`, which may be the same. Called from within a turn.
  void OnMemberReplaced(StoreId old_store, StoreId new_store);
  /// Notes which damage has been repaired. Cheap.
  void AfterEvent();

 private:
  /// With a placement driver, damage ends when no region counts on what the store has lost.
  void LookAtRepairs();

  SimCluster& cluster_;
  sim::World& world_;
  ClusterOracle& oracle_;
  RegionBudget budget_;
  std::set<StoreId> damaged_;
  std::set<StoreId> absent_;
  std::set<StoreId> removed_;
  std::set<StoreId> rotten_;
  std::set<StoreId> rebuilding_;
  std::set<StoreId> refusing_;         ///< They must notice their damage at their next start.
  std::set<StoreId> unable_to_start_;  ///< They have given up data that could not be opened, so they had no choice.
  uint64_t failed_starts_ = 0;
  std::map<StoreId, Incarnation> incarnations_;  ///< As they were last opened.
  uint64_t replaced_ = 0;
  /// How often each was scheduled to be looked at or to retire, for names: one store's shift no other's.
  std::map<StoreId, uint64_t> damage_looks_;
  std::map<StoreId, uint64_t> retirements_;
};

}  // namespace orrery::faults
