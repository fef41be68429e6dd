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
  Instant at;  ///< The time of the reading, by this process's monotonic clock.
  uint64_t wall_ms = 0;
  /// True if a majority of the clocks is within kClockToleranceMs of `wall_ms`. Otherwise the reading may be too early.
  bool agreed = false;

  /// Extrapolates the reading to `now` by the monotonic clock, in milliseconds since 1970.
  uint64_t WallMsAt(Instant now) const { return wall_ms + static_cast<uint64_t>((now - at) / milliseconds(1)); }
};

inline constexpr uint64_t kClockToleranceMs = 2000;

/// Returns the stores of the region's members, without the learners.
std::set<StoreId> VotingStores(const Region& region);

/// Returns the latest time that a majority of `voters` clocks have reached, or nullopt if too few have answered.
/// `walls_ms` holds what the clocks that answered show at the instant `at`.
std::optional<ClockReading> MajorityReading(Instant at, std::vector<uint64_t> walls_ms, size_t voters);

/// Polls the wall clocks of PD's voters to find a time that a majority has reached, and logs which clocks are wrong.
class MajorityClock {
 public:
  /// The referenced objects must outlive it.
  MajorityClock(Runtime& runtime, RpcClient& rpc, StoreId self) : runtime_(runtime), rpc_(rpc), self_(self) {}

  /// Polls the voters' clocks, and returns nullopt if no majority answers. Suspends for at most a second, and unless
  /// `waits_for_all` only until a majority agrees. A voter of release 0.1.0 cannot be polled, and counts as showing
  /// this process's time.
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
