#pragma once

#include <set>
#include <utility>

#include "pd/plan/planner.h"

namespace orrery::testing {

/// A test fixture with many stores and regions, on which the planner's operators take effect at once. The stores are in
/// three zones. One in a hundred (at least three) is new and empty, and regions hold 48 to 95 MiB. Never suspends.
class LargeCluster {
 public:
  /// Requires: at least 6 stores. Store n is in zone (n - 1) % 3. If `used` is not 0, only the first `used` stores hold
  /// regions, and it must be a multiple of 3.
  LargeCluster(uint64_t stores, uint64_t regions, uint64_t used = 0);

  /// Applies a record to PD's state, and updates the view.
  void Record(PdRecord record);
  void Drain(StoreId store);

  /// Runs one round of the planner, which resumes the searches of the previous round.
  Plan NextPlan();
  /// Carries out the moves and leader transfers of the plan.
  void Perform(const Plan& plan);
  /// Whether the last round completed a search, of one or more rounds, that started no operator.
  bool is_settled() const { return is_settled_; }

  /// The average number of other stores with which a store shares regions. Stores without regions do not count.
  double MeanPeers() const;

  const PdState& state() const { return state_; }
  ClusterView& view() { return view_; }
  uint64_t moves() const { return moves_; }
  uint64_t transfers() const { return transfers_; }
  /// The number of replicas that were moved back to a store that they had left.
  uint64_t returns() const { return returns_; }
  /// The largest number of steps that one round of the planner took.
  uint64_t steps_max() const { return steps_max_; }

 private:
  void Perform(const Operator& what);

  PdState state_;
  LogIndex applied_;
  ClusterView view_;
  PlanBookmark bookmark_;
  bool is_quiet_ = true;  ///< True if no operator was started since `bookmark_` was last empty.
  bool is_settled_ = false;
  std::set<std::pair<RegionId, StoreId>> left_;
  uint64_t moves_ = 0;
  uint64_t transfers_ = 0;
  uint64_t returns_ = 0;
  uint64_t steps_max_ = 0;
};

}  // namespace orrery::testing
