#include "faults/invariants/liveness_watch.h"

#include <algorithm>

#include "api/keys/txn_key.h"
#include "faults/inject/low_memory.h"
#include "raft/region/options.h"
#include "runtime/clock.h"
#include "runtime/runtime.h"
#include "sim/disk/sim_disk.h"

namespace orrery::faults {
namespace {

/// A trouble that begins and ends between two looks is shorter than anybody's patience.
constexpr Duration kBetweenLooks = milliseconds(100);
/// Two looks may see one turn that takes long.
constexpr Duration kBusyMax = milliseconds(100);
/// Who has not applied after this long what was committed is behind; before, it is on its way.
constexpr Duration kBehindAfter = seconds(1);

/// A deaf leader steps down within two election timeouts and is missed within two more; a split vote costs two, and
/// whoever was started meanwhile votes only after two.
constexpr int kElectionTimeouts = 12;
/// What clients and connections take to find the new leader.
constexpr Duration kClientPatience = seconds(4);

/// What a store takes to end once limits.stop_patience_ms has passed. It refuses connections from the start.
constexpr Duration kEndsWithin = seconds(1);

constexpr std::string_view kDiskHangs = "its disk was stalled";
/// After storage.sync_timeout_ms: a look at the disk, and asking the other stores.
constexpr Duration kHandsOverWithin = seconds(2);
/// Stores notice a broken link within three seconds. The rest is for requests and clients that have backed off.
constexpr Duration kBypassWithin = seconds(8);

Duration ElectionsOf(const RegionOptions& options) {
  return options.tick * options.raft.election_ticks * kElectionTimeouts;
}

/// After a fault: a few elections, however unlucky, and clients that find the new leader.
Duration RecoveryOf(const RegionOptions& region) {
  return region.tick * (4 * region.raft.election_ticks) + seconds(2);
}

/// No store of the run has a longer timeout than this one. Stores that draw their own stay within the defaults.
Duration LongestOf(const ClusterShape& shape, Duration StoreOptions::*timeout) {
  return std::max(shape.options.*timeout, shape.options_seed == 0 ? Duration(0) : StoreOptions().*timeout);
}

}  // namespace

LivenessWatch::LivenessWatch(SimCluster& cluster, const RegionOptions& options)
    : cluster_(cluster),
      world_(cluster.world()),
      log_(RecoveryOf(options)),
      availability_(ElectionsOf(options) + kClientPatience),
      requests_(log_, cluster.shape().crowded()),
      catch_up_patience_(ElectionsOf(options) + kClientPatience),
      // A sender that was cut off gives up once before it begins anew.
      snapshot_patience_(options.snapshot_patience * 2),
      stop_within_(std::min(LongestOf(cluster.shape(), &StoreOptions::stop_patience) + kEndsWithin,
                            StoreOptions().stop_patience)),
      hand_over_within_(LongestOf(cluster.shape(), &StoreOptions::sync_timeout) + kHandsOverWithin) {}

void LivenessWatch::OnAsked(const AvailabilityLaw::Client& client, const Asker& asker) {
  availability_.OnAsked(client, world_.Now());
  Asking asking;
  asking.asker = asker;
  asking.mark = asker.tap == nullptr ? 0 : asker.tap->mark();
  asking.under_way = true;
  asking.request.needs.process = client.node;
  asking.request.client = client.number;
  asking.request.workload = asker.workload;
  asking.request.began = world_.Now();
  asking.request.timeout = asker.timeout;
  asking_[client] = std::move(asking);
}

const RequestInvariant::Request& LivenessWatch::End(const AvailabilityLaw::Client& client) {
  Asking& asking = asking_.at(client);
  asking.under_way = false;
  NoteNeeds(client, asking);
  RequestInvariant::Request& request = asking.request;
  if (const WorkloadClient* asks = asking.asker.client) {
    // A wait that fell between two looks. One that lies ahead belongs to the next operation.
    const Instant now = asks->runtime.clock.Now();
    const Instant until = asks->WaitedUntil();
    if (until <= now && until >= now - (world_.Now() - request.began))
      request.waited = std::max(request.waited, request.began);
  }
  return request;
}

void LivenessWatch::OnAnswered(const AvailabilityLaw::Client& client, bool succeeded) {
  const RequestInvariant::Request& request = End(client);
  availability_.OnAnswered(client, succeeded, world_.Now());
  LawReport report = requests_.OnAnswered(request, succeeded, cluster_.IsSpaceLow());
  if (verdict_.verdict == LawReport::Verdict::kHolds) verdict_ = std::move(report);
}

void LivenessWatch::OnDeclined(const AvailabilityLaw::Client& client) {
  requests_.OnDeclined(End(client));
  availability_.OnDeclined(client, world_.Now());
}

void LivenessWatch::NoteNeeds(const AvailabilityLaw::Client& client, Asking& asking) {
  const std::map<RegionId, Region>& regions = cluster_.oracle().region_laws().regions();
  RegionTap::Use use{.is_known = false};
  if (const auto pinned = pinned_.find(client); pinned != pinned_.end()) {
    // The stores ask the regions on behalf of Redis' clients.
    const KeySpan keys{.begin = TxnRow("redis/"), .end = TxnRow("redis0")};
    const std::vector<StoreId> stores = pinned->second();
    use = {.is_raw = false, .stores = {stores.begin(), stores.end()}, .reach = Reach::kIndirect};
    for (const auto& [id, region] : regions) {
      if (keys.Overlaps(region.begin, region.end)) use.regions.insert(id);
    }
  } else if (const RegionTap* tap = asking.asker.tap) {
    use = tap->UseSince(asking.mark, regions);
    asking.request.attempt_timeout = tap->attempt_timeout();
  }
  RequestInvariant::Needs& needs = asking.request.needs;
  // Any region may have taken the place of one that is gone.
  const auto exists = [&](RegionId region) { return log_.regions().contains(region); };
  if (use.is_known && cluster_.shape().placement && std::ranges::all_of(use.regions, exists)) {
    if (!use.is_raw || !WorksWithoutDriver(use.regions)) use.regions.insert(kPdRegion);
  } else {
    for (const auto& [id, region] : log_.regions()) use.regions.insert(id);
  }
  needs.regions = std::move(use.regions);
  needs.stores = std::move(use.stores);
  needs.reach = use.is_known ? use.reach : Reach::kMembers;
  availability_.OnRegions(client, needs.regions);
}

/// "Raw requests work for as long as the stores keep running." Only the driver tells TiKV's clients of regions, other
/// clients of stores that have joined, and stores of their users.
bool LivenessWatch::WorksWithoutDriver(const std::set<RegionId>& regions) const {
  if (regions.empty() || cluster_.shape().tikv_clients || cluster_.shape().access_clients > 0) return false;
  const auto is_informed = [&](StoreId store) { return cluster_.KnownToClients(store) && log_.HasMetDriver(store); };
  return std::ranges::all_of(regions, [&](RegionId region) {
    return std::ranges::all_of(log_.regions().at(region).electorate.members, is_informed);
  });
}

void LivenessWatch::NoteAttempts(Asking& asking) {
  const RegionTap* tap = asking.asker.tap;
  RequestInvariant::Request& request = asking.request;
  const std::optional<Instant> clock = world_.ClockOf(request.needs.process);
  if (tap == nullptr || !clock) return;
  const Duration now = world_.Now();
  const ClusterShape& shape = cluster_.shape();
  const bool others_can_fill_slow_reads = shape.options.slow_reads_max < shape.clients;
  if ((shape.crowded() && tap->turn_due() >= *clock) ||
      (others_can_fill_slow_reads && tap->slow_read_due() >= *clock)) {
    request.counted = std::max(request.counted, now);
  }
  for (const auto& [sequence, attempt] : tap->attempts()) {
    if (attempt.expires >= *clock) requests_.OnAwaits(request, sequence, attempt, now - (*clock - attempt.sent), now);
  }
}

JudgedShare LivenessWatch::JudgedForCatchUp() const {
  JudgedShare catch_up;
  for (const auto& [region, law] : catch_up_) catch_up += law.judged();
  return catch_up;
}

void LivenessWatch::OnLastFault() {
  requests_.StopCounting();
  catch_up_under_faults_ = JudgedForCatchUp();
}

std::map<std::string, JudgedShare> LivenessWatch::Judged() const {
  return {{"timeouts", requests_.JudgedForTimeouts(cluster_.healed())},
          {"failures", requests_.judged_for_failures()},
          {"catch_up", catch_up_under_faults_.value_or(JudgedForCatchUp())}};
}

void LivenessWatch::Look() {
  if (world_.Now() < next_look_ || verdict_.verdict != LawReport::Verdict::kHolds) return;
  next_look_ = world_.Now() + kBetweenLooks;
  CheckSpaceRefusals();
  NoteBypasses();
  RegionSights sights = Sights();
  if (const std::string behind = LookAtReplicas(sights); !behind.empty()) {
    verdict_ = LawReport::Broken("not-caught-up", behind);
    return;
  }
  // Members that come and go while a client is away leave it with nobody to ask: its operator has to tell it.
  const bool known = std::ranges::any_of(cluster_.oracle().electorate().members,
                                         [&](StoreId store) { return cluster_.KnownToClients(store); });
  std::map<NodeId, std::string_view> clients;
  for (uint32_t i = 0; i < cluster_.shape().clients; ++i) {
    const NodeId node = SimCluster::ClientNode(i);
    clients[node] = !known ? "every store that it was told of has left" : Busy(node) ? "paused" : "";
  }
  // Nothing shows when a store waits for a lock on behalf of a Redis client.
  if (!pinned_.empty() && AreLocksAbandoned()) {
    for (const auto& [client, connections] : pinned_) clients[client.node] = "its keys may have had abandoned locks";
  }
  log_.Look(sights, clients);
  LookAtClients();
  const std::string silent = availability_.Look(log_, sights);
  if (silent.empty()) return;
  const auto is_led = [](const auto& region) {
    return std::ranges::any_of(region.second.stores, [](const auto& store) { return store.awake && store.leads; });
  };
  verdict_ = LawReport::Broken("unavailable", silent, std::ranges::all_of(sights, is_led) ? "clients" : "no-leader");
}

void LivenessWatch::LookAtClients() {
  for (auto& [client, asking] : asking_) {
    const WorkloadClient* asks = asking.asker.client;
    bool waits = asks != nullptr && asks->WaitedUntil() > asks->runtime.clock.FreshNow() - kBetweenLooks;
    if (const auto pinned = pinned_.find(client); !waits && pinned != pinned_.end()) {
      const NodeId process = client.node;
      waits = !std::ranges::all_of(pinned->second(), [&](StoreId store) { return Serves(store, process); });
    }
    if (waits) availability_.OnWaits(client, world_.Now());
    if (!asking.under_way) continue;
    if (waits) asking.request.waited = world_.Now();
    NoteNeeds(client, asking);
    NoteAttempts(asking);
    requests_.Look(asking.request, world_.Now());
  }
  requests_.FollowEnded(world_.Now());
}

RegionSights LivenessWatch::Sights() {
  const ClusterOracle& oracle = cluster_.oracle();
  ClusterSight common{.now = world_.Now(),
                      .transferring = cluster_.Transferring(),
                      .may_await_snapshot = MayAwaitSnapshot(),
                      .hearing = [this](NodeId a, NodeId b) { return HearingOf(a, b); }};
  for (const StoreId store : cluster_.stores()) {
    const NodeId node = NodeIdOf(store);
    common.stores.push_back({.id = store,
                             .ails = Ails(store),
                             .awake = world_.IsUp(node) && !world_.IsPaused(node),
                             .life = world_.BootCount(node),
                             .chunks = oracle.ChunksTakenBy(store),
                             .must_hand_over = MustHandOver(store)});
  }
  RegionSights sights;
  for (const RegionId region : cluster_.Regions()) {
    ClusterSight& sight = sights[region] = common;
    sight.electorate = oracle.ElectorateOf(region);
    sight.leader = oracle.LeaderOf(region);
    sight.committed = cluster_.Committed(region);
    sight.needs_all = WhyAllAreNeeded(region, sight);
    for (ClusterSight::Store& store : sight.stores) {
      const auto standing = oracle.StandingOf(store.id, region).value_or(ClusterOracle::Standing());
      store.leads = standing.leads;
      store.applied = standing.applied;
    }
  }
  return sights;
}

std::string_view LivenessWatch::WhyAllAreNeeded(RegionId region, const ClusterSight& sight) const {
  if (cluster_.oracle().region_laws().IsMerging(region)) return "every member has to confirm a merge";
  if (!cluster_.KnownToClients(sight.leader)) return "clients learn of the leader only from other stores";
  const auto is_full = [&](StoreId store) { return world_.DiskOf(NodeIdOf(store)).limited(); };
  if (cluster_.IsSpaceLow() || std::ranges::any_of(sight.electorate.members, is_full)) {
    return "a leader refuses writes for which a follower has no space";
  }
  return "";
}

bool LivenessWatch::MayAwaitSnapshot() {
  const ClusterOracle& oracle = cluster_.oracle();
  const uint64_t begun = std::max(oracle.SeenOf(Moment::kPin).count, oracle.SeenOf(Moment::kSend).count);
  if (std::exchange(snapshots_begun_, begun) != begun) snapshot_begun_at_ = world_.Now();
  return begun > oracle.installs() || (begun > 0 && world_.Now() - snapshot_begun_at_ < snapshot_patience_);
}

/// Until a store has applied a split, the parent holds the child's keys there, so the child cannot be given to it.
bool LivenessWatch::IsCutOffFromParent(const RegionSights& sights, StoreId store, RegionId child) const {
  const ClusterOracle& oracle = cluster_.oracle();
  return std::ranges::any_of(oracle.region_laws().OtherHoldersOf(store, child), [&](RegionId parent) {
    const StoreId leader = oracle.LeaderOf(parent);
    return leader.valid() && leader != store && HearingOf(NodeIdOf(store), NodeIdOf(leader)) == Hearing::kNot &&
           !(sights.contains(parent) && sights.at(parent).HasPath(store, leader));
  });
}

bool LivenessWatch::AreLocksAbandoned() {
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

/// At the one place that refuses writes for space, so that it holds for every protocol.
void LivenessWatch::CheckSpaceRefusals() {
  const sim::ProbeSighting refusals = world_.SightingOf("server.space.write_refused");
  const bool was_low = std::exchange(space_was_low_, cluster_.IsSpaceLow());
  if (std::exchange(space_refusals_, refusals.count) == refusals.count || was_low || space_was_low_) return;
  verdict_ = LawReport::Broken(
      "unavailable", world_.NameOf(refusals.where) + " refused a write for lack of space, but no disk was short of it",
      "no-space");
}

/// The sender of a snapshot is the region's leader, and its receiver a member that was behind.
void LivenessWatch::CountInstalls(const RegionSights& sights) {
  for (const auto& [region, sight] : sights) {
    const uint64_t installs = cluster_.oracle().InstallsOf(region);
    if (std::exchange(installs_seen_[region], installs) == installs) continue;
    ++installs_[sight.leader][region];
    for (const StoreId member : sight.electorate.members) {
      const Goal& goal = goals_[{member, region}];
      if (goal.missed || goal.index == LogIndex()) ++installs_[member][region];
    }
  }
}

std::string LivenessWatch::LookAtReplicas(RegionSights& sights) {
  CountInstalls(sights);
  for (auto& [region, sight] : sights) {
    for (const auto& [store, by_region] : installs_) {
      for (const auto& [other, installs] : by_region) sight.other_installs[store] += other == region ? 0 : installs;
    }
    const std::vector<ClusterSight::Store> stores = sight.stores;
    for (ClusterSight::Store& store : sight.stores) {
      if (store.ails.empty() && store.applied == LogIndex() && sight.electorate.members.contains(store.id) &&
          IsCutOffFromParent(sights, store.id, region)) {
        store.ails = "no relay connected it to the leader of the parent region";
      }
    }
    const std::string behind =
        catch_up_.try_emplace(region, catch_up_patience_, snapshot_patience_).first->second.Look(sight);
    if (!behind.empty()) return region == kFirstRegion ? behind : "region " + ToString(region) + ": " + behind;
    sight.stores = stores;
    for (ClusterSight::Store& store : sight.stores) store.behind = IsBehind(region, sight, store);
  }
  return "";
}

bool LivenessWatch::IsBehind(RegionId region, const ClusterSight& sight, const ClusterSight::Store& store) {
  if (!sight.electorate.members.contains(store.id)) {
    goals_.erase({store.id, region});
    return false;
  }
  Goal& goal = goals_[{store.id, region}];
  if (store.applied >= goal.index) goal = {.index = sight.committed, .at = sight.now};
  goal.missed = store.applied < goal.index;
  return goal.missed && sight.now - goal.at > kBehindAfter;
}

std::string_view LivenessWatch::Ails(StoreId store) const {
  const NodeId node = NodeIdOf(store);
  const sim::SimDisk& disk = world_.DiskOf(node);
  if (!world_.IsUp(node)) return "down";
  if (world_.IsPaused(node)) return "paused";
  if (cluster_.damaged().contains(store)) return "damaged";
  if (disk.stuck()) return kDiskHangs;
  if (disk.slow()) return "its disk was slow";
  if (disk.limited()) return "its disk was nearly full";
  if (world_.ResidentBytes(node) > kSimulatedMemoryLimit / 100 * kRefusingPercent) return "it was short of memory";
  if (disk.reads_fail()) return "its disk could not be read";
  if (world_.HasDelayedJob(node)) return "a job of its disk was late";
  if (const auto asked = world_.StopRequestedAt(node); asked && world_.Now() - *asked <= stop_within_)
    return "stopping";
  return Busy(node) ? "busy" : "";
}

bool LivenessWatch::MustHandOver(StoreId store) {
  const NodeId node = NodeIdOf(store);
  const auto connected = [&](NodeId other) { return other == node || HearingOf(node, other) == Hearing::kWell; };
  const bool only_hangs = Ails(store) == kDiskHangs && !Busy(node) && std::ranges::all_of(world_.nodes(), connected);
  if (!only_hangs) {
    hanging_since_.erase(store);
    return false;
  }
  return world_.Now() - hanging_since_.try_emplace(store, world_.Now()).first->second > hand_over_within_;
}

bool LivenessWatch::Serves(StoreId store, NodeId client) const {
  const auto connected = [&](NodeId other) { return HearingOf(NodeIdOf(store), other) == Hearing::kWell; };
  const auto no_obstacle = [&](StoreId other) {
    return other == store || !Ails(other).empty() || connected(NodeIdOf(other));
  };
  return Ails(store).empty() && connected(client) && !world_.AwaitsDeadProcess(client, NodeIdOf(store)) &&
         std::all_of(cluster_.stores().begin(), cluster_.stores().end(), no_obstacle);
}

bool LivenessWatch::Busy(NodeId node) const {
  return world_.StalledUntil(node) > world_.Now() + kBusyMax;
}

void LivenessWatch::NoteBypasses() {
  std::vector<NodeId> running;
  uint64_t boots = 0;
  bool any_ails = false;
  for (const StoreId store : cluster_.stores()) {
    boots += world_.BootCount(NodeIdOf(store));
    if (!world_.IsUp(NodeIdOf(store))) continue;
    running.push_back(NodeIdOf(store));
    any_ails = any_ails || !Ails(store).empty();
  }
  auto earlier = std::exchange(bypassable_since_, {});
  if (std::exchange(boots_, boots) != boots || any_ails || running.size() < 3) return;
  for (const NodeId a : running) {
    for (const NodeId b : running) {
      const auto could_relay = [&](NodeId relay) {
        return relay == a || relay == b ||
               (DirectHearingOf(a, relay) == Hearing::kWell && DirectHearingOf(relay, b) == Hearing::kWell);
      };
      if (a >= b || DirectHearingOf(a, b) != Hearing::kNot || !std::ranges::all_of(running, could_relay)) continue;
      bypassable_since_[{a, b}] = earlier.try_emplace({a, b}, world_.Now()).first->second;
    }
  }
}

Hearing LivenessWatch::HearingOf(NodeId a, NodeId b) const {
  const auto since = bypassable_since_.find(std::minmax(a, b));
  const bool is_bypassed = since != bypassable_since_.end() && world_.Now() - since->second > kBypassWithin;
  return is_bypassed ? Hearing::kWell : DirectHearingOf(a, b);
}

Hearing LivenessWatch::DirectHearingOf(NodeId a, NodeId b) const {
  if (cluster_.IsFlapping(a, b)) return Hearing::kNot;
  if (!world_.Impaired(a, b) && !world_.Impaired(b, a)) return Hearing::kWell;
  return world_.Reachable(a, b) && world_.Reachable(b, a) ? Hearing::kLate : Hearing::kNot;
}

}  // namespace orrery::faults
