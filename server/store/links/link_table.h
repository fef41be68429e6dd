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

/// What one store knows of its links to the others, and through which relay it bypasses a bad one.
///
/// Every store sends every other one a heartbeat in each period, which lists the state of its own links. A link works
/// while messages arrive in both directions. A relay is a store whose links to both ends work, so nothing is relayed to
/// a dead store. Time is Tick(), so a pause of this process counts as one period.
///
/// A link that works is bypassed too while a detour is much faster (LinkDelay). One that was bypassed recently has to
/// stay good for longer each time before it is used again. Pure.
class LinkTable {
 public:
  /// A store from which nothing has arrived for so many periods is silent.
  static constexpr uint32_t kSilentPeriods = 4;

  explicit LinkTable(StoreId self) : self_(self) {}

  /// Includes a store that may never have sent anything.
  void Add(StoreId store);
  /// Any message has arrived without a relay.
  void OnDirectMessage(StoreId from);
  /// With or without a relay.
  void OnHeartbeat(StoreId from, clusterpb::LinkHeartbeat heartbeat);
  /// Of the direct link.
  void OnRoundTrip(StoreId store, Duration took);

  /// How late this store's timer for a heartbeat was.
  void OnLoopDelay(Duration delay) { loop_delay_.Add(delay); }
  /// The usual one; zero while it is not known.
  Duration LoopDelay() const { return loop_delay_.Get(); }

  /// One period has passed. Returns the stores whose next hop has changed.
  std::vector<StoreId> Tick(Duration period);
  /// Those that are due a heartbeat in this period. One that has been gone for long gets few.
  std::vector<StoreId> Recipients() const;
  size_t size() const { return links_.size(); }

  /// It has sent other messages in several periods since its last heartbeat, if any. Silence changes nothing.
  bool RunsEarlierRelease(StoreId store) const;
  /// Silent, and without a relay. False for a store that has just been added, or never.
  bool IsUnreachable(StoreId store) const;
  /// Whether `wanted` holds for a reachable store's fitness, which is the default while it has sent no heartbeat.
  bool AnyReachable(FunctionRef<bool(const clusterpb::Fitness&)> wanted) const;

  /// The store itself, or its relay.
  StoreId NextHop(StoreId to) const;
  std::vector<StoreId> RelayedThrough(StoreId relay) const;
  bool RelaysAny() const;
  /// The last heartbeat of each store that is not silent. Stores of 0.2.0 and earlier send none. The pointers are valid
  /// until the next change of the table.
  std::map<StoreId, const clusterpb::LinkHeartbeat*> Heartbeats() const;
  /// As Heartbeats, for one store; null if there is none.
  const clusterpb::LinkHeartbeat* HeartbeatOf(StoreId store) const;
  /// Appends the links to stores that send heartbeats, or that are silent.
  void Describe(google::protobuf::RepeatedPtrField<clusterpb::Link>& out) const;
  /// The round trip within which half of the other stores answer; zero if it is not known. Of each link it takes the
  /// larger of the two ends' measurements, because a process that is rarely scheduled misses its own delay. Stalls
  /// count only if they leave it without a quorum.
  Duration QuorumRoundTrip() const;
  /// Of the direct link in the last period; zero if it is not known.
  Duration LatestRoundTrip(StoreId store) const;

 private:
  struct Link {
    uint32_t silent = 0;         ///< Periods since the last direct message.
    uint32_t heartbeat_age = 0;  ///< In periods.
    uint32_t failing = 0;        ///< Periods for which the link has not worked.
    uint32_t active = 0;         ///< Periods with direct messages since the last heartbeat.
    std::optional<clusterpb::LinkHeartbeat> heartbeat;
    uint32_t outpaced = 0;  ///< Periods for which a detour has been much faster.
    uint32_t good = 0;      ///< Periods without either.
    uint32_t hold = 0;      ///< How many of those end the present bypass.
    uint32_t next_hold = 0;
    uint64_t boot = 0;
    LinkDelay round_trip;
    StoreId relay;
  };

  bool Works(StoreId store, const Link& link) const;
  /// The round trip to `to` through `relay`; nullopt unless both links work and the second had a message within
  /// `silent_max` periods.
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
