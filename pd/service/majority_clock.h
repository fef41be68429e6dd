#pragma once

#include <optional>
#include <set>
#include <vector>

#include "runtime/base/ids.h"
#include "runtime/base/time.h"

namespace orrery {

class RpcClient;
struct Region;
struct Runtime;

/// A wall-clock time that a majority of the voters' clocks have reached, so that no minority can move it ahead.
struct ClockReading {
  Instant at;  ///< When it was so, by this process's monotonic clock.
  uint64_t wall_ms = 0;
  /// A majority is within kClockToleranceMs of it. If not, it may be a clock that is behind.
  bool agreed = false;

  /// What those clocks show at `now`, if they run like the monotonic one.
  uint64_t WallMsAt(Instant now) const { return wall_ms + static_cast<uint64_t>((now - at) / milliseconds(1)); }
};

inline constexpr uint64_t kClockToleranceMs = 2000;

/// The stores of the members that are no learners. Pure.
std::set<StoreId> VotingStores(const Region& region);

/// `walls_ms`: what some of `voters` many clocks show at the instant `at`. Nothing if they are no majority. Pure.
std::optional<ClockReading> MajorityReading(Instant at, std::vector<uint64_t> walls_ms, size_t voters);

/// Compares the wall clocks of stores, and logs which of them are wrong.
class MajorityClock {
 public:
  /// The references outlive it.
  MajorityClock(Runtime& runtime, RpcClient& rpc, StoreId self) : runtime_(runtime), rpc_(rpc), self_(self) {}

  /// Suspends for at most a second. Unless `waits_for_all`, only until a majority agrees. A voter of release 00001bd,
  /// which cannot be asked, counts as showing this process's time.
  std::optional<ClockReading> Read(const std::set<StoreId>& voters, bool waits_for_all);
  /// The voters whose clocks were outside the tolerance when they last answered.
  const std::set<StoreId>& wrong() const { return wrong_; }

 private:
  void Note(StoreId store, int64_t ahead_ms);

  Runtime& runtime_;
  RpcClient& rpc_;
  StoreId self_;
  std::set<StoreId> wrong_;
};

}  // namespace orrery
