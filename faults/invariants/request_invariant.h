#pragma once

#include <compare>
#include <cstddef>
#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <tuple>
#include <utility>
#include <vector>

#include "faults/cluster/region_tap.h"
#include "faults/invariants/judged_share.h"
#include "faults/invariants/trouble_log.h"
#include "workloads/workload.h"

namespace orrery::faults {

/// Checks that client operations succeed unless a fault affected what they needed. The kinds of "unavailable" are:
///
///   timeout   it failed after it had waited for kPatience in all, not counting the time in which a fault kept its
///             regions from serving it, or one of its attempts waited for a faulty store
///   failures  kFailuresMax operations of one workload, or of all, failed with no success between, though throughout
///             each of them its regions had a healthy leader of a healthy quorum that the client could reach
///
/// Elections, splits, merges and moves that no fault caused excuse nothing. The time begins anew when a client stalls,
/// or waits for somebody else's transaction. Times are on the simulator's clock. Pure.
class RequestInvariant {
 public:
  static constexpr Duration kPatience = seconds(3);
  /// Some workloads provoke failures, for example by giving a request little time.
  static constexpr uint32_t kFailuresMax = 32;

  /// The process, regions and stores that an operation depends on.
  struct Needs {
    NodeId process;
    std::set<RegionId> regions;
    std::set<StoreId> stores;  ///< No other store can answer in their place.
    Reach reach = Reach::kQuorum;

    friend bool operator<(const Needs& a, const Needs& b) {
      return std::tie(a.process, a.regions, a.stores, a.reach) < std::tie(b.process, b.regions, b.stores, b.reach);
    }
  };
  struct Request {
    Needs needs;  ///< So far.
    uint64_t client = 0;
    size_t workload = 0;
    Duration began{};
    Duration timeout{};          ///< What the workload gives it.
    Duration attempt_timeout{};  ///< What the client gives one store.
    Duration waited{};           ///< The last moment at which it was not the cluster that kept it.
    Duration counted{};          ///< The time up to here is either excused or a part of `stall`.
    Duration stall{};
    Duration longest_stall{};
    /// For each faulty store and region, the one attempt that may wait for it.
    std::map<std::pair<StoreId, RegionId>, uint64_t> lost_attempts;
  };

  /// `log` outlives the invariant. `crowded` is ClusterShape::crowded.
  explicit RequestInvariant(const TroubleLog& log, bool crowded = false) : log_(log), crowded_(crowded) {}

  /// Before Look, for each attempt that the process of the request has been waiting for since `sent`.
  void OnAwaits(Request& request, uint64_t sequence, const RegionTap::Attempt& attempt, Duration sent,
                Duration now) const;
  /// After each look of the log, for an operation under way.
  void Look(Request& request, Duration now) const;
  /// The operation has ended. `may_be_refused`: a fault allows a healthy store to refuse it.
  LawReport OnAnswered(const Request& request, bool succeeded, bool may_be_refused);
  /// It was refused with a proved cause, which is neither a success nor a failure.
  void OnDeclined(const Request& request) { Follow(request); }

  /// After each look of the log. Follows the operations that have ended as if they still waited for an answer: each
  /// counts as judged for timeouts once its failure at its deadline would be reported.
  void FollowEnded(Duration now);
  /// Operations that end from now on are not counted in the shares.
  void StopCounting() { is_counting_ = false; }
  /// `is_healed`: no fault is to come, which decides about most operations that are still followed.
  JudgedShare JudgedForTimeouts(bool is_healed = false) const;
  const JudgedShare& judged_for_failures() const { return failures_; }

 private:
  struct Ended {
    Duration deadline{};
    Duration counted{};
    Duration stall{};
    Duration attempt_timeout{};
    size_t faulty_stores = 0;  ///< The most that its retries could have met.
  };

  /// Up to when faults excuse a delay.
  Duration ExcusedUntil(const Needs& needs, Duration now) const;
  /// The last moment at which a fault hindered the way to the regions' leaders and quorums.
  Duration LastHindrance(const Needs& needs) const;
  /// The last moment at which the store was faulty, or cut off from the client or from the region's leader.
  Duration LastFaulty(NodeId client, StoreId store, RegionId region) const;
  size_t CountFaultyStores(const Needs& needs, Duration now) const;
  /// How long it must stall in all, so that kPatience is left whatever its retries meet.
  Duration StallNeeded(const Ended& ended) const;
  void Follow(const Request& request);
  bool WasServed(const Request& request) const;

  const TroubleLog& log_;
  bool crowded_;
  bool is_counting_ = true;
  std::map<size_t, uint32_t> failures_in_a_row_;  ///< By workload.
  uint32_t failures_of_all_in_a_row_ = 0;
  std::map<Needs, std::vector<Ended>> ended_;
  JudgedShare timeouts_;
  JudgedShare failures_;
};

}  // namespace orrery::faults
