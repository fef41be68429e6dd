#include <doctest/doctest.h>

#include <map>
#include <set>
#include <string>

#include "api/keys/keys.h"
#include "api/pd/labels.h"
#include "pd/gc.h"
#include "pd/plan/operator_safety.h"
#include "pd/plan/planner.h"
#include "pd/testing/view_builder.h"
#include "runtime/base/random.h"

// The placement driver's decisions on generated states, including states that a cluster takes long to reach.

namespace orrery {
namespace {

using testing::ViewBuilder;

/// How often each interesting case has occurred.
using Occurrences = std::map<std::string, int>;

void CheckOccurred(Occurrences& seen, std::initializer_list<const char*> cases) {
  for (const std::string name : cases) CHECK_MESSAGE(seen[name] >= 5, name, " occurred ", seen[name], " times");
}

void ApplyToState(PdState& state, const PdCommand& command) {
  REQUIRE(state.Apply(state.decided_at().Next(), command, [](ByteView, std::optional<ByteView>) {}) == StatusCode::kOk);
}

enum class Ailment : uint8_t { kNone, kSilent, kDown, kDraining, kRemoved, kNewDisk, kSlow, kFull, kCritical };

/// A view of a few stores and regions, and the truth from which it was made.
struct DrawnCluster {
  static constexpr uint64_t kMiB = uint64_t{1} << 20;
  struct Store {
    Ailment ailment = Ailment::kNone;
    std::string host = {};
  };

  explicit DrawnCluster(uint64_t seed) : random(seed) {
    replicas = 1 + 2 * static_cast<uint32_t>(random.Chance(0.7) ? 1 : random.Below(3));
    trouble = random.Chance(0.4) ? 0.02 : 0.25;
    policy = {.merge_bytes = random.Chance(0.9) ? uint32_t{20} << 20 : 0, .merge_after = seconds(10)};
    policy.adapt_raw = random.Chance(0.3);
    is_finalized = random.Chance(0.9);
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

  /// 10 s is silent, and 25 s is down.
  static constexpr int SecondsUnheard(Ailment ailment) {
    return ailment == Ailment::kDown ? 25 : (ailment == Ailment::kSilent ? 10 : 0);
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
      if (random.Chance(trouble)) store.ailment = static_cast<Ailment>(1 + random.Below(8));
      StoreRecord record{.life = ViewBuilder::Life(id, store.ailment == Ailment::kNewDisk ? 2 : 1)};
      if (store.ailment == Ailment::kDraining) record.state = StoreState::kDraining;
      if (store.ailment == Ailment::kRemoved) record.state = StoreState::kTombstone;
      record.labels = {{"host", store.host}, {"zone", std::to_string(id % hosts % 3)}};
      if (has_shards) record.labels[kShardLabel] = std::to_string((id - 1) / hosts);
      records.emplace_back(record);
    }
    ApplyToState(state, {.decided_on = state.decided_at(), .records = records});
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
    REQUIRE(view.HearRegion(report).ok());
    if (random.Chance(0.2)) loads[report.region.id] = 1000 + random.Below(8000);
    regions.push_back(std::move(report));
  }

  void Report(StoreId id, int seconds_left) {
    const Ailment ailment = stores.at(id).ailment;
    if (ailment == Ailment::kRemoved || seconds_left < SecondsUnheard(ailment)) return;
    const bool is_full = ailment == Ailment::kFull || ailment == Ailment::kCritical;
    StoreReport report{.life = state.stores().at(id).life,
                       .capacity_bytes = 10'000 * kMiB,
                       .free_bytes = (is_full ? 100 : 9000) * kMiB,
                       .disk_slow = ailment == Ailment::kSlow,
                       .space = ailment == Ailment::kCritical ? SpaceLevel::kCritical : SpaceLevel::kOk};
    for (const RegionReport& region : regions) {
      if (!loads.contains(region.region.id)) continue;
      report.loads.push_back({.region = region.region.id,
                              .version = 1,
                              .per_second = loads.at(region.region.id),
                              .split_key = region.region.begin + "k"});
    }
    REQUIRE(view.HearStore(report).ok());
  }

  Ailment AilmentOf(const RegionMember& member) const { return stores.at(member.life.store).ailment; }
  bool IsGone(const RegionMember& member) const {
    return AilmentOf(member) == Ailment::kRemoved || AilmentOf(member) == Ailment::kNewDisk;
  }
  seconds Unheard(const RegionReport& region, const RegionMember& member) const {
    return std::max(seconds(SecondsUnheard(AilmentOf(member))), region.SilentSince(member.peer));
  }
  bool Answers(const RegionReport& region, const RegionMember& member) const {
    return !IsGone(member) && Unheard(region, member) < seconds(10);
  }
  /// Whether a healthy store on a host of its own could take a replica.
  bool HasSpareFor(const Region& region) const {
    std::set<std::string> hosts;
    for (const RegionMember& member : region.members) hosts.insert(stores.at(member.life.store).host);
    return std::ranges::any_of(stores, [&](const auto& store) {
      return store.second.ailment == Ailment::kNone && !hosts.contains(store.second.host);
    });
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
      return AilmentOf(member) == Ailment::kDraining || AilmentOf(member) == Ailment::kCritical;
    };
    return count(leaves) > 0 ? "drain" : "";
  }
  /// Whether nothing speaks against merging the two, which are on the same healthy stores.
  bool IsMergeDue(const RegionReport& source, const RegionReport& target) const {
    const auto is_quiet = [&](const RegionReport& region) {
      const auto is_fine = [&](const RegionMember& each) { return !each.learner && AilmentOf(each) == Ailment::kNone; };
      return region.region.members.size() == replicas && std::ranges::all_of(region.region.members, is_fine) &&
             region.pending.empty() && region.silent.empty() && !loads.contains(region.region.id) &&
             region.size_bytes <= policy.merge_bytes && region.region.begin >= Border(2);
    };
    return is_finalized && policy.merge_bytes > 0 && is_quiet(source) && is_quiet(target) &&
           source.region.members == target.region.members;
  }

  Random random;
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

TEST_CASE("Planner properties: no operator breaks a rule, and every repair and merge that is due is ordered") {
  Occurrences seen;
  for (uint64_t seed = 0; seed < 1500; ++seed) {
    CAPTURE(seed);
    const DrawnCluster cluster(seed);
    const Plan plan = MakePlan(cluster.view, {});
    std::map<RegionId, Purpose> busy;
    std::map<StoreId, uint32_t> arriving;
    for (const Operator& what : plan.start) {
      CHECK_MESSAGE(BrokenRuleOf(what, cluster.view).empty(), BrokenRuleOf(what, cluster.view), ": ",
                    ToString(what.steps));
      ++seen[KindOf(what)];
      busy[what.region] = what.purpose;
      busy.emplace(what.partner, what.purpose);
      for (const Step& step : what.steps) {
        const bool is_there = cluster.view.regions().Find(what.region)->region.MemberOn(step.store.store) != nullptr;
        if (step.kind == Step::Kind::kAddLearner && !is_there) ++arriving[step.store.store];
      }
    }
    uint32_t moves = 0;
    for (const auto& [store, count] : arriving) {
      CHECK(count <= cluster.view.config().moves_per_store);
      moves += count;
    }
    if (moves >= cluster.view.config().moves_per_store) continue;  // Further repairs may have to wait.
    for (size_t i = 0; i < cluster.regions.size(); ++i) {
      const RegionId id = cluster.regions[i].region.id;
      if (const std::string due = cluster.DueRepair(cluster.regions[i]); !due.empty()) {
        ++seen[due];
        CHECK_MESSAGE((busy.contains(id) && busy.at(id) == Purpose::kRepair), due, " in region ", id.value());
      }
      if (i == 0 || !cluster.IsMergeDue(cluster.regions[i - 1], cluster.regions[i])) continue;
      ++seen["merge due"];
      CHECK((busy.contains(id) || busy.contains(cluster.regions[i - 1].region.id)));
    }
  }
  CheckOccurred(seen, {"lost replica", "stray learner", "surplus voter", "missing voter", "down", "drain", "merge due",
                       "merge", "move for a merge", "split for load", "move for load", "move of several replicas",
                       "balance of leaders", "balance of space"});
}

TEST_CASE("Planner properties: nothing is ordered twice, and a move to a store that falls silent is cancelled") {
  Occurrences seen;
  for (uint64_t seed = 0; seed < 300; ++seed) {
    CAPTURE(seed);
    DrawnCluster cluster(seed);
    Operators operators;
    for (const Operator& what : MakePlan(cluster.view, {}).start) {
      REQUIRE(operators.Start(what, cluster.view.regions().Find(what.region)->region, Instant()).ok());
    }
    for (const Operator& what : MakePlan(cluster.view, operators.under_way()).start) {
      CHECK_FALSE(operators.under_way().contains(what.region));
      CHECK(BrokenRuleOf(what, cluster.view).empty());
    }
    for (int second = 32; second <= 42; ++second) cluster.view.Advance(Instant::FromNanos(0) + seconds(second));
    const Plan later = MakePlan(cluster.view, operators.under_way());
    CHECK(later.start.empty());
    for (const auto& [region, course] : operators.under_way()) {
      if (course.what.steps.front().kind != Step::Kind::kAddLearner) continue;
      ++seen["move"];
      CHECK(std::ranges::count(later.cancel, region, &Plan::Cancel::region) == 1);
    }
  }
  CheckOccurred(seen, {"move"});
}

TEST_CASE("Planner: two voters on one host do not move to the same shard of it") {
  ViewBuilder b;
  b.Store(1, "a").Store(2, "a").Store(3, "a").Store(4, "b");
  b.Label(2, kShardLabel, "1").Label(3, kShardLabel, "2").Label(4, kShardLabel, "2");
  b.Region(10, {4, 1, 2});
  for (const Operator& what : MakePlan(b.view, {}).start) CHECK(BrokenRuleOf(what, b.view).empty());
}

TEST_CASE("Operator safety: each unsafe operator is named by its rule") {
  ViewBuilder b;
  b.Store(1, "a").Store(2, "b").Store(3, "c").Store(4, "d").Store(5, "a").Store(6, "e", StoreState::kDraining);
  b.Store(7, "f").Region(10, {1, 2, 3});
  b.Region(11, {1, 2, 7});
  b.Region(12, {7, 1, 2});
  b.Silence(seconds(30), {1, 2, 3, 4, 5, 6});
  const auto rule = [&](uint64_t region, std::vector<Step> steps, Purpose purpose = Purpose::kRepair) {
    const Operator what{
        .region = RegionId(region), .purpose = purpose, .steps = std::move(steps), .partner = RegionId(10)};
    return std::string(BrokenRuleOf(what, b.view));
  };
  const auto at = [](uint64_t store) { return ViewBuilder::Life(store); };
  const auto move = [&](uint64_t from, uint64_t to) {
    return std::vector{AddLearner(at(to)), Promote(at(to), at(from)), Remove(at(from))};
  };
  CHECK(rule(10, move(2, 4)).empty());
  CHECK(rule(10, move(2, 5)) == "no voter joins another one on its host");
  CHECK(rule(10, move(2, 6)) == "only a store that is up gets a replica");
  CHECK(rule(10, move(2, 7)) == "a silent or slow store gets no replica");
  CHECK(rule(10, move(2, 3)) == "a store holds one replica of a region");
  CHECK(rule(10, move(1, 4)) == "only a follower gives up its vote");
  CHECK(rule(10, {Remove(at(2))}) == "a region keeps its number of voters");
  CHECK(rule(10, {Remove(at(1))}) == "only a follower or a learner is removed");
  CHECK(rule(10, {AddLearner(at(4))}) == "a new learner becomes a voter");
  CHECK(rule(10, {AddLearner(at(4)), Promote(at(4))}) == "a region gets no voter too many");
  CHECK(rule(11, move(7, 4)) == "a silent replica is replaced only once it is down");
  CHECK(rule(11, move(2, 4), Purpose::kBalance) == "repairs come before balance");
  CHECK(rule(11, {Remove(at(2))}) == "a silent voter is removed before one that answers");
  CHECK(rule(11, {TransferLeader(at(7))}) == "only a voter that keeps up leads");
  CHECK(rule(12, {TransferLeader(at(1))}) == "a region is changed only through a leader that answers");
  CHECK(rule(10, {Step{.kind = Step::Kind::kMerge}}).starts_with("a region absorbs only its left neighbor"));
}

TEST_CASE("Safe point properties: it reaches what is wanted unless a service needs older versions, and passes none") {
  struct Hold {
    uint64_t from = 0;
    uint64_t until_ms = 0;
  };
  Occurrences seen;
  for (uint64_t seed = 0; seed < 60; ++seed) {
    CAPTURE(seed);
    Random random(seed);
    PdState state;
    std::map<std::string, Hold> holds;  // What was granted, and has neither expired nor been given up.
    for (uint64_t now_ms = 1; now_ms < 100; ++now_ms) {
      seen["expiry"] +=
          static_cast<int>(std::erase_if(holds, [&](const auto& h) { return h.second.until_ms <= now_ms; }));
      const uint64_t before = state.gc_safe_point().value();
      const uint64_t at = now_ms - random.Below(std::min<uint64_t>(now_ms, 25));
      const std::string service = std::array{"backup", "feed", kGcWorker}[random.Below(3)];
      if (const uint64_t action = random.Below(7); action < 3) {
        ApplyToState(state, DecideGcSafePoint(state, Timestamp(at), now_ms).value());
        const uint64_t after = state.gc_safe_point().value();
        CHECK((after >= before && after <= std::max(before, at)));
        const bool is_held = std::ranges::any_of(holds, [&](const auto& hold) { return hold.second.from == after; });
        CHECK((after >= at || is_held));
        ++seen[after >= at ? "raised" : "held back"];
      } else if (action == 3) {
        ApplyToState(state, DecideServiceDone(state, service).value());
        holds.erase(service);
      } else {
        // The worker removes what no service needs, before the safe point says so.
        uint64_t removed = holds.contains(kGcWorker) ? UINT64_MAX : before;
        for (const auto& [name, hold] : holds) removed = std::min(removed, hold.from);
        const uint64_t lifetime_ms = random.Chance(0.1) ? UINT64_MAX : 1 + random.Below(15);
        const Result<PdCommand> command = DecideServiceSafePoint(state, service, Timestamp(at), lifetime_ms, now_ms);
        CHECK(command.ok() == (at >= removed || service == kGcWorker));
        ++seen[command.ok() ? "granted" : (at < before ? "too late" : "too late for the worker")];
        if (!command.ok()) continue;
        ApplyToState(state, *command);
        holds[service] = {std::max(at, removed), lifetime_ms == UINT64_MAX ? UINT64_MAX : now_ms + lifetime_ms};
      }
      for (const auto& [name, hold] : holds) CHECK(state.gc_safe_point().value() <= hold.from);
    }
  }
  CheckOccurred(seen, {"raised", "held back", "granted", "too late", "too late for the worker", "expiry"});
}

}  // namespace
}  // namespace orrery
