// The placement driver changes its own members: placement.pd_members.

#include <functional>
#include <set>
#include <string>
#include <vector>

#include "api/pd/pd_admin_api.h"
#include "runtime/base/random.h"
#include "tests/cluster/ailing_cluster.h"

namespace orrery {
namespace {

using StoreNumbers = std::set<uint64_t>;

/// Stores 1 to `founders` hold the placement driver at first. A store that is silent for 20 s is down.
class MovingDriver : public AilingCluster {
 public:
  struct Shape {
    uint64_t stores = 5;
    uint64_t founders = 3;
    uint32_t pd_members = 3;
    uint64_t seed = 0;       ///< 0: the world is calm.
    std::string zones = {};  ///< A letter for each store.
  };

  explicit MovingDriver(const Shape& shape) : AilingCluster(OptionsOf(shape)), shape_(shape) {}

  const Region& Group() { return cluster.simulated().oracle().region_laws().driver_group(); }
  StoreNumbers Voters() {
    StoreNumbers voters;
    for (const RegionMember& member : Group().members) {
      if (!member.learner) voters.insert(member.life.store.value());
    }
    return voters;
  }
  bool HasLearner() { return Voters().size() < Group().members.size(); }

  /// Whether `condition` came to hold. Meanwhile the voters must never become fewer than wanted.
  bool Await(const std::function<bool()>& condition, Duration limit = minutes(3)) {
    size_t fewest = Voters().size();
    const size_t floor = std::min<size_t>(fewest, shape_.pd_members);
    const auto look = [&] {
      const auto voters = static_cast<size_t>(std::ranges::count(Group().members, false, &RegionMember::learner));
      fewest = std::min(fewest, voters);
      return condition();
    };
    const bool held = world().RunUntil(look, limit) == sim::RunOutcome::kConditionMet;
    CHECK(fewest >= floor);
    return held;
  }
  void Watch(Duration span) {
    Await([] { return false; }, span);
  }
  /// Until there are as many voters as wanted, none of them on `avoided`, and no learner.
  bool AwaitSettled(const StoreNumbers& avoided) {
    const auto is_fine = [&](const RegionMember& member) {
      return !member.learner && !avoided.contains(member.life.store.value());
    };
    return Await(
        [&] { return Group().members.size() == shape_.pd_members && std::ranges::all_of(Group().members, is_fine); });
  }

  Status Order(PdMethod method, uint64_t store) {
    Status status;
    Ask([&](PdClient& pd, AdminClient&, Deadline until) { status = pd.ChangeStore(method, StoreId(store), until); });
    return status;
  }
  StoreDetail Show(uint64_t store) {
    StoreDetail detail;
    Ask([&](PdClient& pd, AdminClient&, Deadline until) {
      detail = pd.Call<StoreDetail>(PdAdminMethod::kShowStore, EncodePd(store), until).value();
    });
    return detail;
  }
  sim::RuleId Isolate(uint64_t store) {
    sim::NodeSet others;
    for (uint64_t other = 1; other <= shape_.stores; ++other) {
      if (other != store) others.push_back(NodeId(other));
    }
    return world().Partition({NodeId(store)}, others);
  }

 private:
  static Cluster::Options OptionsOf(const Shape& shape) {
    const auto configure = [shape](StoreConfig& config) {
      config.placement.pd_members = shape.pd_members;
      config.placement.silent_after = seconds(5);
      config.placement.down_after = seconds(20);
      if (!shape.zones.empty()) config.placement.labels["zone"] = shape.zones.substr(config.store.value() - 1, 1);
    };
    return {.stores = shape.stores,
            .seed = shape.seed + 1,
            .founders = shape.founders,
            .calm = shape.seed == 0,
            .configure = configure};
  }

  Shape shape_;
};

/// Strikes the leader or another member as soon as a change has begun, and undoes that after a while.
void InterruptMemberChange(MovingDriver& test, Random& random, uint64_t dead) {
  if (!test.Await([&] { return test.HasLearner(); }, seconds(30))) return;
  test.Watch(milliseconds(random.Between(0, 300)));
  const std::vector<RegionMember>& members = test.Group().members;
  const uint64_t member = members[random.Below(members.size())].life.store.value();
  const uint64_t victim = random.Chance(0.5) ? test.PdLeader() : member;
  if (victim == 0 || victim == dead) return;
  const Duration lasts = milliseconds(random.Between(500, 8000));
  if (random.Chance(0.5)) {
    const sim::RuleId partition = test.Isolate(victim);
    test.Watch(lasts);
    test.world().Heal(partition);
  } else {
    test.cluster.Crash(StoreId(victim));
    test.Watch(lasts);
    test.cluster.Boot(StoreId(victim));
  }
}

}  // namespace

TEST_CASE("PD's members: a drain moves the leader's member too, and ends only then") {
  MovingDriver test({});
  const uint64_t leader = test.PdLeader();
  CHECK(test.Voters() == StoreNumbers{1, 2, 3});
  test.SetMaintenance(4, true);
  test.SetMaintenance(5, true);
  test.Watch(seconds(3));
  REQUIRE(test.Order(PdMethod::kDrainStore, leader).ok());
  test.Watch(seconds(40));
  CHECK(test.Show(leader).replicas == 1);
  CHECK(test.Show(leader).blocked.size() == 1);
  CHECK(test.Order(PdMethod::kRemoveStore, leader).code() == StatusCode::kConflict);
  test.SetMaintenance(5, false);
  REQUIRE(test.AwaitSettled({leader, 4}));
  test.Watch(seconds(5));
  CHECK(test.Show(leader).replicas == 0);
  CHECK(test.Order(PdMethod::kRemoveStore, leader).ok());
}

TEST_CASE("PD's members: the cluster outlives its founders, one after the other, and a restart of all the rest") {
  MovingDriver test({.stores = 6});
  StoreNumbers dead;
  for (uint64_t founder = 1; founder <= 3; ++founder) {
    test.cluster.Crash(StoreId(founder));
    dead.insert(founder);
    REQUIRE(test.AwaitSettled(dead));
    test.Watch(seconds(30));  // For the regions.
  }
  for (uint64_t store = 4; store <= 6; ++store) test.cluster.Crash(StoreId(store));
  for (uint64_t store = 4; store <= 6; ++store) test.cluster.Boot(StoreId(store));
  test.Watch(seconds(15));
  for (uint64_t store = 4; store <= 6; ++store) CHECK(test.IsReady(store));
  CHECK(test.cluster.Get("first") == "1");
}

TEST_CASE("PD's members: a healthy one stays while another is cut off") {
  MovingDriver test({});
  const uint64_t leader = test.PdLeader();
  const uint64_t draining = leader % 3 + 1;
  const sim::RuleId partition = test.Isolate(draining % 3 + 1);
  test.Watch(seconds(3));
  REQUIRE(test.Order(PdMethod::kDrainStore, draining).ok());
  test.Watch(seconds(10));
  CHECK(test.Voters() == StoreNumbers{1, 2, 3});
  test.world().Heal(partition);
  CHECK(test.AwaitSettled({draining}));
}

TEST_CASE("PD's members: a single founder gets company") {
  MovingDriver grown({.founders = 1});
  CHECK(grown.AwaitSettled({}));
}

TEST_CASE("PD's members: they spread over the zones with as few changes as it takes") {
  MovingDriver spread({.zones = "aaabc"});
  CHECK(spread.Await([&] { return spread.Voters().contains(4) && spread.Voters().contains(5); }));
  CHECK(spread.AwaitSettled({}));
  spread.Watch(seconds(20));
  CHECK(spread.cluster.ProbeCount("pd.members.changed") == 2);
}

TEST_CASE("PD's members: without the setting they stay where they are") {
  MovingDriver manual({.pd_members = 0, .zones = "aaabc"});
  manual.cluster.Crash(StoreId(3));
  manual.Watch(seconds(40));
  CHECK(manual.Voters() == StoreNumbers{1, 2, 3});
}

TEST_CASE("PD's members: one that returns with an empty disk takes its own place") {
  MovingDriver test({});
  const StoreLife before = test.Group().MemberOn(StoreId(3))->life;
  test.cluster.Crash(StoreId(3));
  test.cluster.WipeDisk(StoreId(3));
  test.cluster.Boot(StoreId(3));
  CHECK(test.Await([&] { return std::ranges::count(test.Group().members, before, &RegionMember::life) == 0; }));
  CHECK(test.Voters() == StoreNumbers{1, 2, 3});
}

TEST_CASE("PD's members: changes that crashes and partitions interrupt are finished or undone") {
  uint64_t interrupted = 0;
  uint64_t cleaned = 0;
  for (uint64_t seed = 1; seed <= 6; ++seed) {
    CAPTURE(seed);
    Random random(seed);
    MovingDriver test({.stores = 6, .seed = seed});
    uint64_t dead = 0;
    for (int round = 0; round < 4; ++round) {
      const uint64_t leaving = test.Group().members[random.Below(3)].life.store.value();
      const bool dies = dead == 0 && random.Chance(0.3);
      if (dies) {
        dead = leaving;
        test.cluster.Crash(StoreId(dead));
      } else {
        REQUIRE(test.Order(PdMethod::kDrainStore, leaving).ok());
      }
      InterruptMemberChange(test, random, dead);
      const bool is_cancelled = !dies && random.Chance(0.3);
      if (!is_cancelled) REQUIRE(test.AwaitSettled({leaving, dead}));
      if (!dies) REQUIRE(test.Order(PdMethod::kKeepStore, leaving).ok());
      test.Watch(seconds(5));
      REQUIRE(test.AwaitSettled({dead}));
      CHECK(test.cluster.Put("round" + std::to_string(round), "v").ok());
    }
    for (int round = 0; round < 4; ++round) CHECK(test.cluster.Get("round" + std::to_string(round)) == "v");
    interrupted += test.cluster.ProbeCount("pd.members.change_interrupted");
    cleaned += test.cluster.ProbeCount("pd.members.learner_removed");
  }
  CHECK(interrupted > 0);
  CHECK(cleaned > 0);
}

}  // namespace orrery
