#pragma once

#include <set>
#include <utility>

#include "pd/planner.h"

namespace orrery::testing {

/// A view of many stores and regions, on which the planner's operators take effect at once. The stores stand in three
/// zones. One in a hundred (at least three) is new and empty, and the regions hold 48 to 95 MiB. Never suspends.
class LargeCluster {
 public:
  /// Requires: at least 6 stores. Store n is in zone (n - 1) % 3. If `used` is not 0, only the first so many stores
  /// hold regions; it is a multiple of 3.
  LargeCluster(uint64_t stores, uint64_t regions, uint64_t used = 0);

  /// Applies a record to the placement driver's state, and lets the view learn of it.
  void Record(PdRecord record);
  void Drain(StoreId store);

  /// One round of the planner, which goes on from the last one.
  Plan NextPlan();
  /// Carries out the moves and leader transfers of the plan.
  void Perform(const Plan& plan);
  /// Whether the last round ended a whole search, of one or more rounds, that ordered nothing.
  bool is_settled() const { return is_settled_; }

  /// With how many others a store shares regions, on average over those that have any.
  double MeanPeers() const;

  const PdState& state() const { return state_; }
  ClusterView& view() { return view_; }
  uint64_t moves() const { return moves_; }
  uint64_t transfers() const { return transfers_; }
  /// Replicas that came back to a store that they had left.
  uint64_t returns() const { return returns_; }
  /// Of the longest round.
  uint64_t steps_max() const { return steps_max_; }

 private:
  void Perform(const Operator& what);

  PdState state_;
  LogIndex applied_;
  ClusterView view_;
  PlanBookmark bookmark_;
  bool is_quiet_ = true;  ///< Since the bookmark was last empty.
  bool is_settled_ = false;
  std::set<std::pair<RegionId, StoreId>> left_;
  uint64_t moves_ = 0;
  uint64_t transfers_ = 0;
  uint64_t returns_ = 0;
  uint64_t steps_max_ = 0;
};

}  // namespace orrery::testing
