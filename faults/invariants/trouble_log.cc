#include "faults/invariants/trouble_log.h"

#include <algorithm>

#include "faults/inject/low_memory.h"
#include "sim/disk/sim_disk.h"

namespace orrery::faults {
namespace {

/// A trouble that begins and ends between two looks is shorter than anybody's patience.
constexpr Duration kBetweenLooks = milliseconds(100);
/// Two looks may see one turn that takes long.
constexpr Duration kBusyMax = milliseconds(100);
/// What a store takes to end once limits.stop_patience_ms has passed. It refuses connections from the start.
constexpr Duration kEndsWithin = seconds(1);
/// After a pause, a store closes connections whose input may have waited (StallWatch), for less time than this.
constexpr Duration kDropsInputWithin = seconds(1);
/// Stores notice a broken link within three seconds. The rest is for requests and clients that have backed off.
constexpr Duration kBypassWithin = seconds(8);

/// After a fault: a few elections, however unlucky, and clients that find the new leader.
Duration RecoveryOf(const RegionOptions& region) {
  return region.tick * (4 * region.raft.election_ticks) + seconds(2);
}

/// Stores that draw their own options stay within the default.
Duration StopsWithin(const ClusterShape& shape) {
  const Duration usual = StoreOptions().stop_patience;
  return shape.options_seed == 0 ? std::min(shape.options.stop_patience + kEndsWithin, usual) : usual;
}

}  // namespace

TroubleLog::TroubleLog(SimCluster& cluster) : cluster_(cluster), world_(cluster.world()) {}

void TroubleLog::OnFault(const FaultEntry& fault) {
  const Duration now = world_.Now();
  if (fault.kind == FaultKind::kResetConnections) closing_until_ = std::max(closing_until_, now);
  if (fault.kind == FaultKind::kLowMemory && fault.amount > kRefusingPercent) {
    closing_until_ = std::max(closing_until_, now + kBetweenLooks);
  }
  if (fault.kind == FaultKind::kDelayedDuplicates) {
    for (const FaultStep& step : fault.steps) resets_.insert(now + step.after);
  }
  if (fault.kind == FaultKind::kGracefulRestart) OnGracefulStop();
}

void TroubleLog::OnGracefulStop() {
  closing_until_ = world_.Now() + StoreOptions().stop_patience;
}

void TroubleLog::AfterEvent() {
  const Duration now = world_.Now();
  // Even a store that no region needs closes the connections of clients that come to it.
  if (std::erase_if(paused_, [this](NodeId node) { return !world_.IsPaused(node); }) > 0) {
    closing_until_ = std::max(closing_until_, now + kDropsInputWithin);
  }
  if (!cluster_.initialised()) return NoteEarlyPauses();
  if (now < next_look_) return;
  next_look_ = now + kBetweenLooks;
  // Each of the three remembers something for its next look, so all must be asked.
  const bool stores = IsAnyStoreInTrouble();
  const bool links = IsAnyLinkInTrouble();
  const bool clients = IsAnyClientInTrouble();
  if (!stores && !links && !clients) return;
  if (now > calm_from_) calms_.emplace_back(calm_from_, now);
  calm_from_ = now + RecoveryOf(cluster_.shape().options.region);
}

void TroubleLog::NoteEarlyPauses() {
  constexpr Duration kLongPause = milliseconds(500);
  for (const StoreId store : cluster_.stores()) {
    const Duration resumes = world_.StalledUntil(NodeIdOf(store));
    if (resumes > world_.Now() + kLongPause) closing_until_ = std::max(closing_until_, resumes + kDropsInputWithin);
  }
}

Duration TroubleLog::LongestCalm(Duration span) const {
  const Duration end = world_.Now();
  const Duration begin = end - span;
  const bool was_reset = resets_.lower_bound(begin) != resets_.upper_bound(end);
  if (cluster_.shape().crowded() || was_reset || begin <= closing_until_) return Duration(0);
  Duration longest = end - std::max(begin, calm_from_);
  for (const auto& [from, to] : calms_) longest = std::max(longest, std::min(to, end) - std::max(from, begin));
  return longest;
}

bool TroubleLog::IsAnyStoreInTrouble() {
  bool is_any = false;
  for (const StoreId store : cluster_.stores()) {
    const NodeId node = NodeIdOf(store);
    if (world_.IsPaused(node)) paused_.insert(node);
    const uint64_t boot = world_.BootCount(node);
    const bool has_restarted = std::exchange(boots_.try_emplace(store, boot).first->second, boot) != boot;
    if (!has_restarted && !Ails(store)) continue;
    if (has_restarted || world_.IsUp(node)) bypassable_since_.clear();
    const auto needs_it = [&](RegionId id) { return cluster_.oracle().ElectorateOf(id).members.contains(store); };
    const bool is_awake = world_.IsUp(node) && !world_.IsPaused(node);
    is_any = is_any || is_awake || std::ranges::any_of(cluster_.Regions(), needs_it);
  }
  return is_any;
}

bool TroubleLog::IsAnyClientInTrouble() {
  if (has_redis_clients_ && AreLocksAbandoned()) return true;
  for (uint32_t i = 0; i < cluster_.shape().clients; ++i) {
    const NodeId client = SimCluster::ClientNode(i);
    const auto is_impaired = [&](StoreId store) { return IsImpaired(client, NodeIdOf(store)); };
    if (IsBusy(client) || std::ranges::any_of(cluster_.stores(), is_impaired)) return true;
  }
  // Members that come and go while a client is away leave it with nobody to ask.
  return std::ranges::none_of(cluster_.oracle().electorate().members,
                              [&](StoreId store) { return cluster_.KnownToClients(store); });
}

bool TroubleLog::IsAnyLinkInTrouble() {
  const auto earlier = std::exchange(bypassable_since_, {});
  std::vector<NodeId> running;
  for (const StoreId store : cluster_.stores()) {
    if (world_.IsUp(NodeIdOf(store))) running.push_back(NodeIdOf(store));
  }
  bool is_any = false;
  for (const StoreId first : cluster_.stores()) {
    for (const StoreId second : cluster_.stores()) {
      const NodeId a = NodeIdOf(first);
      const NodeId b = NodeIdOf(second);
      if (a >= b || !IsImpaired(a, b)) continue;
      const auto could_relay = [&](NodeId relay) {
        return relay == a || relay == b || (!IsImpaired(a, relay) && !IsImpaired(relay, b));
      };
      const bool is_broken = cluster_.IsFlapping(a, b) || !world_.Reachable(a, b) || !world_.Reachable(b, a);
      Duration since = world_.Now();
      if (is_broken && world_.IsUp(a) && world_.IsUp(b) && running.size() > 2 &&
          std::ranges::all_of(running, could_relay)) {
        if (const auto known = earlier.find({a, b}); known != earlier.end()) since = known->second;
        bypassable_since_[{a, b}] = since;
      }
      is_any = is_any || world_.Now() - since <= kBypassWithin;
    }
  }
  return is_any;
}

bool TroubleLog::Ails(StoreId store) const {
  const NodeId node = NodeIdOf(store);
  if (!world_.IsUp(node) || world_.IsPaused(node) || cluster_.damaged().contains(store)) return true;
  const sim::SimDisk& disk = world_.DiskOf(node);
  if (disk.stuck() || disk.slow() || disk.limited() || disk.reads_fail() || world_.HasDelayedJob(node)) return true;
  if (world_.ResidentBytes(node) > kSimulatedMemoryLimit / 100 * kRefusingPercent) return true;
  const std::optional<Duration> asked = world_.StopRequestedAt(node);
  return (asked && world_.Now() - *asked <= StopsWithin(cluster_.shape())) || IsBusy(node);
}

bool TroubleLog::IsBusy(NodeId node) const {
  return world_.StalledUntil(node) > world_.Now() + kBusyMax;
}

bool TroubleLog::IsImpaired(NodeId a, NodeId b) const {
  return cluster_.IsFlapping(a, b) || world_.Impaired(a, b) || world_.Impaired(b, a);
}

bool TroubleLog::AreLocksAbandoned() {
  const uint64_t count = world_.SightingOf("client.txn.locks_left_to_expire").count +
                         world_.SightingOf("client.txn.commit_left_to_others").count +
                         world_.SightingOf("client.txn.rollback_left_to_others").count;
  const auto is_injection = [](const auto& site) {
    return site.first.starts_with("timeout.") || site.first.starts_with("error.");
  };
  if (std::exchange(abandonments_, count) != count && std::ranges::any_of(world_.ProbeHits(), is_injection)) {
    locks_expire_at_ = world_.Now() + TransactionOptions().lock_life;
  }
  return world_.Now() < locks_expire_at_;
}

}  // namespace orrery::faults
