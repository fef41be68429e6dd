#include "server/store/links/link_table.h"

#include <algorithm>
#include <utility>

namespace orrery {
namespace {

/// The first heartbeat after a restart or a partition still calls its receiver silent.
constexpr uint32_t kFailingPeriods = 2;
/// A new relay must have had a message from the other end after that fell silent here. Otherwise it may have died.
constexpr uint32_t kFreshPeriods = 2;
/// After an outage of a store, its links do not all measure as fast again in the same period.
constexpr uint32_t kOutpacedPeriods = 4;
constexpr uint32_t kHoldPeriodsMin = 8;
/// A link that has been good for so long is also forgiven.
constexpr uint32_t kHoldPeriodsMax = 240;
constexpr uint32_t kGonePeriods = 120;
constexpr uint64_t kGoneHeartbeatEvery = 20;
constexpr uint64_t kRoundTripMaxUs = 3'600'000'000;

const clusterpb::Link* LinkTo(const clusterpb::LinkHeartbeat* heartbeat, StoreId store) {
  if (heartbeat == nullptr) return nullptr;
  const auto found = std::ranges::find(heartbeat->links(), store.value(), &clusterpb::Link::store);
  return found == heartbeat->links().end() ? nullptr : &*found;
}

Duration RoundTripOf(const clusterpb::Link& link) {
  return microseconds(static_cast<int64_t>(std::min(link.round_trip_us(), kRoundTripMaxUs)));
}

}  // namespace

void LinkTable::Add(StoreId store) {
  if (store != self_) links_.try_emplace(store);
}

void LinkTable::OnDirectMessage(StoreId from) {
  if (const auto link = links_.find(from); link != links_.end()) link->second.silent = 0;
}

void LinkTable::OnHeartbeat(StoreId from, clusterpb::LinkHeartbeat heartbeat) {
  if (from == self_) return;
  Link& link = links_[from];
  // That it was down says nothing about the link.
  if (std::exchange(link.boot, heartbeat.boot()) != heartbeat.boot()) link.round_trip = {};
  link.heartbeat = std::move(heartbeat);
  link.heartbeat_age = 0;
  link.active = 0;
}

void LinkTable::OnRoundTrip(StoreId store, Duration took) {
  const auto link = links_.find(store);
  if (link != links_.end()) link->second.round_trip.OnEcho(took);
}

const clusterpb::LinkHeartbeat* LinkTable::HeartbeatOf(StoreId store) const {
  const auto link = links_.find(store);
  if (link == links_.end()) return nullptr;
  const std::optional<clusterpb::LinkHeartbeat>& heartbeat = link->second.heartbeat;
  return heartbeat ? &*heartbeat : nullptr;
}

std::map<StoreId, const clusterpb::LinkHeartbeat*> LinkTable::Heartbeats() const {
  std::map<StoreId, const clusterpb::LinkHeartbeat*> heartbeats;
  for (const auto& [store, link] : links_) {
    if (link.heartbeat) heartbeats[store] = &*link.heartbeat;
  }
  return heartbeats;
}

bool LinkTable::Works(StoreId store, const Link& link) const {
  const clusterpb::Link* back = LinkTo(HeartbeatOf(store), self_);
  return link.silent < kSilentPeriods && (back == nullptr || back->silent_periods() < kSilentPeriods);
}

std::optional<Duration> LinkTable::Detour(StoreId relay, StoreId to, uint32_t silent_max) const {
  const Link& first = links_.at(relay);
  const clusterpb::Link* second = LinkTo(HeartbeatOf(relay), to);
  if (!Works(relay, first) || second == nullptr || !second->works() || second->silent_periods() > silent_max) {
    return std::nullopt;
  }
  return first.round_trip.Get() + RoundTripOf(*second);
}

std::optional<std::pair<Duration, StoreId>> LinkTable::BestDetour(StoreId to) const {
  std::optional<std::pair<Duration, StoreId>> best;
  for (const auto& [relay, first] : links_) {
    const std::optional<Duration> detour = Detour(relay, to, kFreshPeriods);
    if (detour && !first.round_trip.stalled() && (!best || *detour < best->first)) best.emplace(*detour, relay);
  }
  return best;
}

void LinkTable::Judge(StoreId to, Link& link) const {
  const Duration direct = link.round_trip.Get();
  const auto detour = direct > LinkDelay::kStall ? BestDetour(to) : std::nullopt;
  const bool is_outpaced = detour && direct > 2 * detour->first + LinkDelay::kStall;
  link.outpaced = is_outpaced ? std::min(link.outpaced + 1, kOutpacedPeriods) : 0;
  link.good = is_outpaced || link.failing > 0 ? 0 : std::min(link.good + 1, 2 * kHoldPeriodsMax);
  if (link.good >= link.hold + kHoldPeriodsMax) link.next_hold = 0;
}

StoreId LinkTable::ChooseRelay(StoreId to, const Link& link) const {
  const bool is_broken = link.failing >= kFailingPeriods;
  if (link.relay.valid()) {
    if (link.good > link.hold) return {};
    // A relay that falters is kept only if the link itself is no better just now.
    const bool has_choice = link.failing == 0 && !link.round_trip.stalled();
    const bool falters = links_.at(link.relay).silent > kFreshPeriods || !Detour(link.relay, to, kFreshPeriods);
    if (has_choice ? !falters : Detour(link.relay, to, kSilentPeriods).has_value()) return link.relay;
    if (has_choice) return {};
  }
  if (!is_broken && (link.outpaced < kOutpacedPeriods || !link.round_trip.stalled())) return {};
  return BestDetour(to).value_or(std::pair<Duration, StoreId>()).second;
}

std::vector<StoreId> LinkTable::Tick(Duration period) {
  ++ticks_;
  for (auto& [store, link] : links_) {
    if (link.silent == 0) link.active = std::min(link.active + 1, kGonePeriods);
    link.silent = std::min(link.silent + 1, kGonePeriods);
    link.heartbeat_age = std::min(link.heartbeat_age + 1, kGonePeriods);
    // Behind bulk data a heartbeat can be late although the link works. Without this bound a downgrade would go unseen.
    const uint32_t age_max = link.silent < kSilentPeriods ? 4 * kSilentPeriods : kSilentPeriods;
    if (link.heartbeat_age >= age_max) link.heartbeat.reset();
    link.failing = Works(store, link) ? 0 : std::min(link.failing + 1, kGonePeriods);
    link.round_trip.Tick(period);
    // An earlier release sends no echoes, and a long outage says nothing about the time after it.
    if (link.failing >= LinkDelay::kPeriods ||
        (link.failing == 0 && !link.heartbeat && link.active > LinkDelay::kPeriods)) {
      link.round_trip = {};
    }
  }
  std::vector<StoreId> changed;
  for (auto& [store, link] : links_) {
    Judge(store, link);
    const StoreId relay = ChooseRelay(store, link);
    if (relay.valid() && !link.relay.valid()) {
      link.hold = std::exchange(link.next_hold, std::clamp(2 * link.next_hold, kHoldPeriodsMin, kHoldPeriodsMax));
    }
    if (std::exchange(link.relay, relay) != relay) changed.push_back(store);
  }
  return changed;
}

std::vector<StoreId> LinkTable::Recipients() const {
  std::vector<StoreId> stores;
  for (const auto& [store, link] : links_) {
    const bool is_gone = link.silent == kGonePeriods && !link.relay.valid();
    if (!is_gone || ticks_ % kGoneHeartbeatEvery == 0) stores.push_back(store);
  }
  return stores;
}

bool LinkTable::RunsEarlierRelease(StoreId store) const {
  const auto link = links_.find(store);
  return link != links_.end() && link->second.active >= kSilentPeriods;
}

bool LinkTable::IsUnreachable(StoreId store) const {
  const auto link = links_.find(store);
  return link != links_.end() && link->second.silent >= kSilentPeriods && !link->second.relay.valid();
}

bool LinkTable::AnyReachable(FunctionRef<bool(const clusterpb::Fitness&)> wanted) const {
  return std::ranges::any_of(links_, [&](const auto& entry) {
    const clusterpb::LinkHeartbeat* heartbeat = HeartbeatOf(entry.first);
    return !IsUnreachable(entry.first) &&
           wanted(heartbeat == nullptr ? clusterpb::Fitness::default_instance() : heartbeat->fitness());
  });
}

StoreId LinkTable::NextHop(StoreId to) const {
  const auto link = links_.find(to);
  return link != links_.end() && link->second.relay.valid() ? link->second.relay : to;
}

std::vector<StoreId> LinkTable::RelayedThrough(StoreId relay) const {
  std::vector<StoreId> stores;
  for (const auto& [store, link] : links_) {
    if (link.relay == relay) stores.push_back(store);
  }
  return stores;
}

bool LinkTable::RelaysAny() const {
  return std::ranges::any_of(links_, [](const auto& entry) { return entry.second.relay.valid(); });
}

void LinkTable::Describe(google::protobuf::RepeatedPtrField<clusterpb::Link>& out) const {
  for (const auto& [store, link] : links_) {
    if (!link.heartbeat && link.silent < kSilentPeriods) continue;
    clusterpb::Link& described = *out.Add();
    described.set_store(store.value());
    described.set_silent_periods(link.silent);
    described.set_works(Works(store, link));
    described.set_relay(link.relay.value());
    described.set_round_trip_us(static_cast<uint64_t>(link.round_trip.Get() / microseconds(1)));
  }
}

Duration LinkTable::LatestRoundTrip(StoreId store) const {
  const auto link = links_.find(store);
  return link == links_.end() ? Duration::zero() : link->second.round_trip.latest();
}

Duration LinkTable::QuorumRoundTrip() const {
  std::vector<Duration> with_stalls;
  std::vector<Duration> usual;
  for (const auto& [store, link] : links_) {
    const clusterpb::Link* back = LinkTo(HeartbeatOf(store), self_);
    const Duration theirs = back == nullptr ? Duration::zero() : RoundTripOf(*back);
    const Duration longer = std::max(link.round_trip.Get(), theirs);
    if (longer == Duration::zero()) continue;
    with_stalls.push_back(longer);
    usual.push_back(theirs > LinkDelay::kStall ? link.round_trip.usual() : std::max(link.round_trip.usual(), theirs));
  }
  if (usual.empty()) return Duration::zero();
  std::ranges::sort(with_stalls);
  std::ranges::sort(usual);
  const size_t quorum = (usual.size() - 1) / 2;
  // One link that stalls must not make this store look as slow as a neighbour that is.
  return with_stalls[quorum] > LinkDelay::kStall ? with_stalls[quorum] : usual[quorum];
}

}  // namespace orrery
