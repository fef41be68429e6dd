#pragma once

#include <compare>
#include <cstdint>
#include <map>
#include <string>
#include <utility>

#include "faults/trace/trace_writer.h"
#include "runtime/base/ids.h"
#include "runtime/base/key_range_map.h"
#include "runtime/base/time.h"

namespace orrery::faults {

/// The position of a state in an order that all stores agree on, such as a region's version and log index.
struct StatePosition {
  uint64_t epoch = 0;
  uint64_t step = 0;
  friend auto operator<=>(const StatePosition&, const StatePosition&) = default;
};

/// A value, and the position at which it was observed.
struct StateMark {
  StatePosition position;
  uint64_t value = 0;
  friend bool operator==(const StateMark&, const StateMark&) = default;
};

/// For each key, the latest mark of one monotonic value.
using Watermarks = KeyRangeMap<StateMark>;

/// The target that a lagging value has yet to reach, and since when.
struct StateLag {
  uint64_t target = 0;
  Duration since{};  ///< The world's time.
};

/// Implements the six kinds of state checks (docs/simulate/invariants.md). `item` names the state, and becomes the
/// kind of the violation. Nothing suspends.
class StateRules {
 public:
  /// Far longer than any interval at which a store polls, or the notice that clients get of a safe point.
  static constexpr Duration kFollowsWithin = seconds(60);

  explicit StateRules(ViolationSink report) : report_(std::move(report)) {}

  /// Whose state the next calls are about. An invalid `region`: the store's as a whole.
  void About(StoreId store, RegionId region = RegionId()) {
    store_ = store;
    region_ = region;
  }

  /// "state-derived" unless what a component keeps up to date equals a recomputation.
  void Derived(const char* item, uint64_t kept, uint64_t recomputed) const;
  /// "state-held" if some `amount` is taken, but nobody is at work who could give it back.
  void Held(const char* item, uint64_t amount, uint64_t holders) const;
  /// "state-held" unless what is `taken` of a budget is the sum of its holders' shares.
  void HeldExactly(const char* item, uint64_t taken, uint64_t shares) const;
  /// "state-claimed" unless a component's value is within the `bound` that the cluster's true state sets.
  void ClaimedAtMost(const char* item, uint64_t value, uint64_t bound) const;
  void ClaimedAtLeast(const char* item, uint64_t value, uint64_t bound) const;
  /// "state-monotonic" if `value` is below `last`, which it replaces.
  void Monotonic(const char* item, uint64_t value, uint64_t& last) const;
  /// "state-monotonic" unless, for each key in [begin, end), `mark` and the latest one of `marks` have their values in
  /// the order of their positions. States may be shown in any order, as lagging replicas reach them.
  void Monotonic(const char* item, ByteView begin, ByteView end, const StateMark& mark, Watermarks& marks) const;
  /// "state-stalled" if `value` has not reached the `target` of an earlier call after `limit`, nor the present
  /// one. Only for a cluster without faults.
  void Follows(const char* item, uint64_t value, uint64_t target, Duration now, StateLag& lag,
               Duration limit = kFollowsWithin) const;
  /// "replica-divergence" unless every replica of the region has this `digest` at `index`, whether it got there by its
  /// log, a restart or a snapshot.
  void Recovered(LogIndex index, uint64_t digest);

 private:
  void Report(const char* invariant, const char* item, const std::string& words) const;

  ViolationSink report_;
  StoreId store_;
  RegionId region_;
  std::map<std::pair<RegionId, LogIndex>, std::pair<uint64_t, StoreId>> digests_;
};

}  // namespace orrery::faults
