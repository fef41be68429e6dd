#include <fmt/format.h>

#include <map>
#include <set>
#include <string>

#include "api/keys/keys.h"
#include "api/pd/labels.h"
#include "faults/decisions/subjects.h"
#include "pd/plan/operator_safety.h"
#include "pd/plan/planner.h"
#include "pd/testing/view_builder.h"

// The planner on generated states, including states that a cluster takes long to reach.

namespace orrery::faults::decisions {
namespace {

using testing::ViewBuilder;

/// A view of a few stores and regions, and the truth from which it was made.
struct DrawnCluster {
  static constexpr uint64_t kMiB = uint64_t{1} << 20;
  struct Store {
    bool IsFine() const {
      return state == StoreState::kUp && unheard_seconds == 0 && !has_new_disk && !is_slow && !is_full && !is_critical;
    }

    std::string host = {};
    StoreState state = StoreState::kUp;
    int unheard_seconds = 0;  ///< 10 s is silent, and 25 s is down.
    bool has_new_disk = false;
    bool is_slow = false;
    bool is_full = false;
    bool is_critical = false;
  };

  explicit DrawnCluster(Trial& own) : trial(own) {
    replicas = 1 + 2 * static_cast<uint32_t>(random.Chance(0.7) ? 1 : random.Below(3));
    trouble = random.Chance(0.4) ? 0.02 : 0.25;
    policy = {.merge_bytes = random.Chance(0.9) ? uint32_t{20} << 20 : 0, .merge_after = seconds(10)};
    policy.adapt_raw = random.Chance(0.3);
    is_finalized = random.Chance(0.9);
    trial.Note(fmt::format("{} replicas, merge up to {} bytes, adapt raw data {}, finalized {}", replicas,
                           policy.merge_bytes, policy.adapt_raw, is_finalized));
    AddStores();
    Instant now = Instant::FromNanos(0);
    view.Advance(now);
    const uint64_t count = 1 + random.Below(6);
    while (regions.size() < count) AddRegion();
    for (int left = 30; left >= 0; --left) {
      view.Advance(now += seconds(1));
      for (const auto& [id, store] : stores) Report(id, left);
    }
  }

  void AddStores() {
    std::vector<PdRecord> records = {ClusterFacts{.cluster = ClusterId(7), .replicas = replicas}, policy,
                                     PdConfig{.silent_after = seconds(10), .down_after = seconds(25)},
                                     ClusterVersion{is_finalized ? kClusterVersion : kFirstClusterVersion}};
    const uint64_t count = replicas + random.Below(6);
    const uint64_t hosts = random.Chance(0.6) ? count : 2 + random.Below(3);
    has_shards = hosts < count && random.Chance(0.6);
    for (uint64_t id = 1; id <= count; ++id) {
      Store& store = stores[StoreId(id)] = {.host = "host " + std::to_string(id % hosts)};
      if (random.Chance(trouble / 4)) store.state = random.Chance(0.5) ? StoreState::kDraining : StoreState::kTombstone;
      if (random.Chance(trouble / 3)) store.unheard_seconds = random.Chance(0.5) ? 10 : 25;
      for (bool* flag : {&store.has_new_disk, &store.is_slow, &store.is_full, &store.is_critical})
        *flag = random.Chance(trouble / 6);
      trial.Note(fmt::format(
          "store {} on {}: state {}, unheard for {} s, new disk {}, slow {}, full {}, critical {}, shards {}", id,
          store.host, static_cast<int>(store.state), store.unheard_seconds, store.has_new_disk, store.is_slow,
          store.is_full, store.is_critical, has_shards));
      StoreRecord record{.life = ViewBuilder::Life(id, store.has_new_disk ? 2 : 1), .state = store.state};
      record.labels = {{"host", store.host}, {"zone", std::to_string(id % hosts % 3)}};
      if (has_shards) record.labels[kShardLabel] = std::to_string((id - 1) / hosts);
      records.emplace_back(record);
    }
    state.Apply(LogIndex(1), {.decided_on = state.decided_at(), .records = records},
                [](ByteView, std::optional<ByteView>) {});
    view.Learn(state);
  }

  /// Two regions of raw data come first.
  static Bytes Border(size_t place) {
    if (place == 2) return Memcomparable(Bytes(1, static_cast<char>(KeyMode::kTransactional)));
    return RowKey(place < 2 ? KeyMode::kRaw : KeyMode::kTransactional, Keyspace(), std::to_string(place));
  }

  void AddRegion() {
    const size_t place = regions.size();
    RegionReport report{.region = {.id = RegionId(10 + place), .epoch = {1, 1}}, .leader = PeerId(1), .term = Term(1)};
    report.region.begin = Border(place);
    report.region.end = Border(place + 1);
    report.size_bytes = (random.Chance(0.6) ? 1 + random.Below(25) : random.Below(96)) * kMiB;
    std::vector<RegionMember>& members = report.region.members;
    if (place > 0 && random.Chance(0.5)) members = regions.back().region.members;
    const uint64_t wanted = random.Chance(trouble) ? 1 + random.Below(replicas + 2) : replicas;
    while (members.size() < std::min<uint64_t>(wanted, stores.size())) {
      const StoreLife life = ViewBuilder::Life(1 + random.Below(stores.size()));
      if (report.region.MemberOn(life.store) != nullptr) continue;
      const bool is_learner = !members.empty() && random.Chance(trouble / 3);
      members.push_back({.peer = PeerId(members.size() + 1), .life = life, .learner = is_learner});
    }
    for (size_t i = 1; i < members.size(); ++i) {
      if (random.Chance(trouble / 3)) report.pending.push_back(members[i].peer);
      if (random.Chance(trouble / 3)) report.silent.push_back({members[i].peer, seconds(9 + random.Below(18))});
    }
    if (random.Chance(0.2)) loads[report.region.id] = 1000 + random.Below(8000);
    trial.Note(fmt::format("region {}: {} MiB, {} requests a second", 10 + place, report.size_bytes / kMiB,
                           loads.contains(report.region.id) ? loads.at(report.region.id) : 0));
    for (const RegionMember& member : members) {
      trial.Note(fmt::format("  on store {}: learner {}, pending {}, silent for {} s", member.life.store.value(),
                             member.learner, report.IsPending(member.peer), report.SilentSince(member.peer).count()));
    }
    ORRERY_ASSERT(view.HearRegion(report).ok());
    regions.push_back(std::move(report));
  }

  void Report(StoreId id, int seconds_left) {
    const Store& store = stores.at(id);
    if (store.state == StoreState::kTombstone || seconds_left < store.unheard_seconds) return;
    StoreReport report{.life = state.stores().at(id).life,
                       .capacity_bytes = 10'000 * kMiB,
                       .free_bytes = (store.is_full || store.is_critical ? 100 : 9000) * kMiB,
                       .disk_slow = store.is_slow,
                       .space = store.is_critical ? SpaceLevel::kCritical : SpaceLevel::kOk};
    for (const RegionReport& region : regions) {
      if (!loads.contains(region.region.id)) continue;
      report.loads.push_back({.region = region.region.id,
                              .version = 1,
                              .per_second = loads.at(region.region.id),
                              .split_key = region.region.begin + "k"});
    }
    report.loop_full = random.Split("full loop").Split(report.life.store.value()).Chance(0.3);
    ORRERY_ASSERT(view.HearStore(report).ok());
  }

  const Store& StoreOf(const RegionMember& member) const { return stores.at(member.life.store); }
  bool IsGone(const RegionMember& member) const {
    return StoreOf(member).state == StoreState::kTombstone || StoreOf(member).has_new_disk;
  }
  seconds Unheard(const RegionReport& region, const RegionMember& member) const {
    return std::max(seconds(StoreOf(member).unheard_seconds), region.SilentSince(member.peer));
  }
  bool Answers(const RegionReport& region, const RegionMember& member) const {
    return !IsGone(member) && Unheard(region, member) < seconds(10);
  }
  /// Whether a healthy store on a host of its own could take a replica.
  bool HasSpareFor(const Region& region) const {
    std::set<std::string> hosts;
    for (const RegionMember& member : region.members) hosts.insert(stores.at(member.life.store).host);
    return std::ranges::any_of(
        stores, [&](const auto& store) { return store.second.IsFine() && !hosts.contains(store.second.host); });
  }
  /// Why the manual promises a repair of the region; empty if it does not.
  std::string DueRepair(const RegionReport& region) const {
    const std::vector<RegionMember>& members = region.region.members;
    const auto count = [&](auto counts) { return static_cast<uint32_t>(std::ranges::count_if(members, counts)); };
    const uint32_t voters = count([](const RegionMember& member) { return !member.learner; });
    const uint32_t answering = count([&](const auto& member) { return !member.learner && Answers(region, member); });
    if (!Answers(region, members.front()) || 2 * answering <= voters) return "";
    if (count([&](const RegionMember& member) { return IsGone(member); }) > 0) return "lost replica";
    if (voters < members.size()) return "stray learner";
    if (voters > replicas && region.pending.empty()) return "surplus voter";
    if (voters > replicas || !HasSpareFor(region.region)) return "";
    if (voters < replicas) return "missing voter";
    if (count([&](const RegionMember& member) { return Unheard(region, member) >= seconds(25); }) > 0) return "down";
    const auto leaves = [&](const RegionMember& member) {
      return StoreOf(member).state == StoreState::kDraining || StoreOf(member).is_critical;
    };
    return count(leaves) > 0 ? "drain" : "";
  }
  /// Whether nothing speaks against merging the two, which are on the same healthy stores.
  bool IsMergeDue(const RegionReport& source, const RegionReport& target) const {
    const auto is_quiet = [&](const RegionReport& region) {
      const auto is_fine = [&](const RegionMember& each) { return !each.learner && StoreOf(each).IsFine(); };
      return region.region.members.size() == replicas && std::ranges::all_of(region.region.members, is_fine) &&
             region.pending.empty() && region.silent.empty() && !loads.contains(region.region.id) &&
             region.size_bytes <= policy.merge_bytes && region.region.begin >= Border(2);
    };
    return is_finalized && policy.merge_bytes > 0 && is_quiet(source) && is_quiet(target) &&
           source.region.members == target.region.members;
  }

  Trial& trial;
  Random& random = trial.random;
  uint32_t replicas = 3;
  double trouble = 0;
  PdPolicy policy;
  bool is_finalized = false;
  bool has_shards = false;
  std::map<StoreId, Store> stores;
  std::vector<RegionReport> regions;  ///< In order of key. The first member leads.
  std::map<RegionId, uint64_t> loads;
  PdState state;
  ClusterView view;
};

std::string KindOf(const Operator& what) {
  const Step::Kind first = what.steps.front().kind;
  if (first == Step::Kind::kMerge) return "merge";
  if (first == Step::Kind::kSplit) return "split for load";
  if (what.moves_load) return "move for load";
  if (what.partner.valid()) return "move for a merge";
  if (std::ranges::count(what.steps, Step::Kind::kAddLearner, &Step::kind) > 1) return "move of several replicas";
  if (what.purpose == Purpose::kRepair) return "repair";
  return first == Step::Kind::kTransferLeader ? "balance of leaders" : "balance of space";
}

void CheckDue(const DrawnCluster& cluster, const Plan& plan) {
  std::map<RegionId, Purpose> busy;
  std::map<StoreId, uint32_t> arriving;
  uint32_t moves = 0;
  for (const Operator& what : plan.start) {
    cluster.trial.Saw(KindOf(what));
    busy[what.region] = what.purpose;
    busy.emplace(what.partner, what.purpose);
    for (const Step& step : what.steps) {
      if (step.kind != Step::Kind::kAddLearner) continue;
      const RegionReport& report = *cluster.view.regions().Find(what.region);
      const RegionMember* const learner = report.region.MemberOn(step.store.store);
      if (learner == nullptr) ++arriving[step.store.store];
      // A learner that lags is still receiving its region, so its move counts as running.
      if (learner == nullptr || report.IsPending(learner->peer)) ++moves;
    }
  }
  for (const auto& [store, count] : arriving) ORRERY_ASSERT(count <= cluster.view.config().moves_per_store);
  if (moves >= cluster.view.config().moves_per_store) return;  // Further repairs may have to wait.
  for (size_t i = 0; i < cluster.regions.size(); ++i) {
    const RegionId id = cluster.regions[i].region.id;
    if (const std::string due = cluster.DueRepair(cluster.regions[i]); !due.empty()) {
      cluster.trial.Saw(due);
      ORRERY_ASSERT_THAT(busy.contains(id) && busy.at(id) == Purpose::kRepair, due + " in region " + ToString(id));
    }
    if (i == 0 || !cluster.IsMergeDue(cluster.regions[i - 1], cluster.regions[i])) continue;
    cluster.trial.Saw("merge due");
    ORRERY_ASSERT(busy.contains(id) || busy.contains(cluster.regions[i - 1].region.id));
  }
}

/// Plans one round, and checks that it is safe and orders nothing twice.
Plan CheckedPlan(const DrawnCluster& cluster, const Operators& operators) {
  cluster.trial.Note("a round of planning:");
  Plan plan = MakePlan(cluster.view, operators.under_way());
  for (const Operator& what : plan.start) {
    cluster.trial.Note(fmt::format("  region {}: {} ({})", what.region.value(), ToString(what.steps), what.reason));
    ORRERY_ASSERT_THAT(BrokenRuleOf(what, cluster.view).empty(), BrokenRuleOf(what, cluster.view));
    ORRERY_ASSERT(!operators.under_way().contains(what.region));
  }
  return plan;
}

void TryPlanner(Trial& trial) {
  DrawnCluster cluster(trial);
  Operators operators;
  const Plan plan = CheckedPlan(cluster, operators);
  CheckDue(cluster, plan);
  for (const Operator& what : plan.start) {
    ORRERY_ASSERT(operators.Start(what, cluster.view.regions().Find(what.region)->region, Instant()).ok());
  }
  CheckedPlan(cluster, operators);
  trial.Note("all stores fall silent");
  for (int second = 32; second <= 42; ++second) cluster.view.Advance(Instant::FromNanos(0) + seconds(second));
  const Plan later = CheckedPlan(cluster, operators);
  ORRERY_ASSERT(later.start.empty());
  for (const auto& [region, course] : operators.under_way()) {
    if (course.what.steps.front().kind != Step::Kind::kAddLearner) continue;
    trial.Saw("cancelled move");
    ORRERY_ASSERT(std::ranges::count(later.cancel, region, &Plan::Cancel::region) == 1);
  }
}

}  // namespace

Subject PlannerSubject() {
  return {.name = "planner",
          .law = "no operator breaks a rule, and every repair and merge that is due is ordered once",
          .run = TryPlanner,
          .states = 75,
          .cases = {"lost replica", "stray learner", "surplus voter", "missing voter", "down", "drain", "merge due",
                    "merge", "move for a merge", "split for load", "move for load", "move of several replicas",
                    "balance of leaders", "balance of space", "cancelled move"}};
}

}  // namespace orrery::faults::decisions
