#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <set>
#include <string>

#include "faults/invariants/judged_share.h"
#include "faults/invariants/trouble_log.h"
#include "workloads/workload.h"

namespace orrery::faults {

/// Judges each operation of a client by the faults that touched its own regions. Broken as "unavailable", of the kind
///
///   timeout   it failed after it had waited for kPatience on end while no member of these regions, no link between
///             them and none to the client was in trouble or recovering from it
///   failures  kFailuresMax operations of one workload, or of all, failed with no success between, though throughout
///   each of them
///             its regions had a healthy leader of a healthy quorum that the client could reach
///
/// Elections, splits, merges and moves that no fault caused excuse nothing. Time that a client stalls, or waits for
/// somebody else's transaction, does not count. Times are the world's. Pure.
class RequestInvariant {
 public:
  static constexpr Duration kPatience = seconds(3);
  /// Some workloads provoke failures, for example by giving a request little time.
  static constexpr uint32_t kFailuresMax = 32;

  struct Request {
    NodeId process;
    uint64_t client = 0;
    size_t workload = 0;
    Duration began{};
    std::set<RegionId> regions;  ///< That it has needed so far.
    Duration waited{};           ///< The last moment at which it was not the cluster that kept it.
    Duration longest_stall{};    ///< Kept by Look.
  };

  /// `log` outlives the invariant.
  explicit RequestInvariant(const TroubleLog& log) : log_(log) {}

  /// After each look of the log, for an operation under way.
  void Look(Request& request, Duration now) const;
  /// The operation has ended. `may_be_refused`: a fault allows a healthy store to refuse it.
  LawReport OnAnswered(const Request& request, bool succeeded, bool may_be_refused);

  const JudgedShare& judged_for_timeouts() const { return timeouts_; }
  const JudgedShare& judged_for_failures() const { return failures_; }

 private:
  /// From when on nothing excuses a delay of the request.
  Duration UnexcusedSince(const Request& request) const;
  bool WasServed(const Request& request) const;

  const TroubleLog& log_;
  std::map<size_t, uint32_t> failures_in_a_row_;  ///< By workload.
  uint32_t failures_of_all_in_a_row_ = 0;
  JudgedShare timeouts_;
  JudgedShare failures_;
};

}  // namespace orrery::faults
