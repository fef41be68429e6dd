#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <utility>
#include <vector>

#include "api/proto/clusterpb.pb.h"
#include "runtime/base/function_ref.h"
#include "runtime/base/ids.h"
#include "server/store/links/link_delay.h"

namespace orrery {

/// Tracks the state of one store's links to the other stores, and chooses a relay to bypass a bad link.
///
/// Every store sends every other one a heartbeat in each period, which lists the state of its own links. A link works
/// while messages arrive in both directions. A relay is a store whose links to both ends work, so nothing is relayed to
/// a dead store. Time advances only in Tick(), so a pause of this process counts as one period.
///
/// A working link is also bypassed while a detour is much faster (LinkDelay). Each time that a link is bypassed again,
/// it has to stay good for longer before it is reused. Pure.
class LinkTable {
 public:
  /// A store counts as silent when nothing has arrived from it for this many periods.
  static constexpr uint32_t kSilentPeriods = 4;

  explicit LinkTable(StoreId self) : self_(self) {}

  /// Starts to track `store`, even if it has never sent anything.
  void Add(StoreId store);
  /// Records that a message of any kind arrived from `from` without a relay.
  void OnDirectMessage(StoreId from);
  /// Records a heartbeat, whether it arrived directly or through a relay.
  void OnHeartbeat(StoreId from, clusterpb::LinkHeartbeat heartbeat);
  /// Records a round-trip time of the direct link to `store`.
  void OnRoundTrip(StoreId store, Duration took);

  /// Records how late this store's heartbeat timer fired.
  void OnLoopDelay(Duration delay) { loop_delay_.Add(delay); }
  /// Returns the median lateness of the heartbeat timer; zero while there are too few samples.
  Duration LoopDelay() const { return loop_delay_.Get(); }

  /// Ends a heartbeat period. Returns the stores whose next hop has changed.
  std::vector<StoreId> Tick(Duration period);
  /// Returns the stores to send a heartbeat to in this period. A store that has long been silent is included only
  /// rarely.
  std::vector<StoreId> Recipients() const;
  size_t size() const { return links_.size(); }

  /// Returns true if `store` has sent messages but no heartbeat in several periods, as releases up to 0.2.0 do. Silence
  /// does not change the result.
  bool RunsEarlierRelease(StoreId store) const;
  /// Returns true if `store` is silent and has no relay. It is false for a store that is unknown or was just added.
  bool IsUnreachable(StoreId store) const;
  /// Returns true if `wanted` holds for the fitness of some reachable store. A store without a heartbeat has the
  /// default fitness.
  bool AnyReachable(FunctionRef<bool(const clusterpb::Fitness&)> wanted) const;

  /// Returns the relay for `to`, or `to` itself if the link is direct.
  StoreId NextHop(StoreId to) const;
  std::vector<StoreId> RelayedThrough(StoreId relay) const;
  bool RelaysAny() const;
  /// Returns the last heartbeat of each store that is not silent. Stores of release 0.2.0 and earlier send none. The
  /// pointers are valid until the next change of the table.
  std::map<StoreId, const clusterpb::LinkHeartbeat*> Heartbeats() const;
  /// Returns the last heartbeat of `store`; null if there is no recent one. It is valid until the next change of the
  /// table.
  const clusterpb::LinkHeartbeat* HeartbeatOf(StoreId store) const;
  /// Appends the links to stores that send heartbeats, or that are silent.
  void Describe(google::protobuf::RepeatedPtrField<clusterpb::Link>& out) const;
  /// Returns the round-trip time within which half of the other stores answer; zero if it is unknown. For each link it
  /// takes the larger of the two ends' measurements, because a process that is rarely scheduled misses its own delay.
  /// Stalls count only if they leave this store without a quorum.
  Duration QuorumRoundTrip() const;
  /// Returns the round-trip time of the direct link to `store` in the last period; zero if it is unknown.
  Duration LatestRoundTrip(StoreId store) const;

 private:
  struct Link {
    uint32_t silent = 0;         ///< Periods since the last direct message.
    uint32_t heartbeat_age = 0;  ///< Periods since the last heartbeat.
    uint32_t failing = 0;        ///< Periods for which the link has not worked.
    uint32_t active = 0;         ///< Periods with direct messages since the last heartbeat.
    std::optional<clusterpb::LinkHeartbeat> heartbeat;
    uint32_t outpaced = 0;  ///< Periods for which a detour has been much faster.
    uint32_t good = 0;      ///< Periods for which the link has neither failed nor been much slower than a detour.
    uint32_t hold = 0;      ///< The current bypass ends once `good` exceeds this.
    uint32_t next_hold = 0;
    uint64_t boot = 0;
    LinkDelay round_trip;
    StoreId relay;
  };

  bool Works(StoreId store, const Link& link) const;
  /// Returns the round-trip time to `to` through `relay`. It is nullopt unless both links work and the relay has
  /// received a message from `to` within `silent_max` periods.
  std::optional<Duration> Detour(StoreId relay, StoreId to, uint32_t silent_max) const;
  std::optional<std::pair<Duration, StoreId>> BestDetour(StoreId to) const;
  void Judge(StoreId to, Link& link) const;
  StoreId ChooseRelay(StoreId to, const Link& link) const;

  StoreId self_;
  uint64_t ticks_ = 0;
  RecentMedian loop_delay_;
  std::map<StoreId, Link> links_;
};

}  // namespace orrery
