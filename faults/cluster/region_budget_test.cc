#include <doctest/doctest.h>

#include "faults/cluster/sim_cluster.h"
#include "faults/scenario/knobs.h"

namespace orrery::faults {
namespace {

/// A founded cluster with a placement driver that gives silent stores up after 5 s.
struct PlacedCluster {
  PlacedCluster(uint32_t stores, uint32_t spares, uint32_t replicas)
      : cluster(world,
                ClusterShape{.stores = stores,
                             .spares = spares,
                             .placement = true,
                             .driver = {.replicas = replicas, .silent_after = seconds(5), .down_after = seconds(5)},
                             .options = DrawStoreOptions(Random(3), false)}) {
    cluster.Initialise();
    Settle();
  }
  ~PlacedCluster() {
    CHECK(cluster.oracle().verdict().words == "");
    for (const NodeId node : world.nodes()) world.Crash(node, sim::CrashKind::kProcessKill);
  }

  void Settle() {
    const auto settled = [this] {
      cluster.AfterEvent();
      return cluster.initialised() && cluster.Whole() && cluster.Misplaced().empty() &&
             cluster.oracle().region_laws().Gap().empty();
    };
    REQUIRE(world.RunUntil(settled, seconds(120)) == sim::RunOutcome::kConditionMet);
  }

  sim::World world{{.choices = {.seed = 3}}};
  SimCluster cluster;
};

TEST_CASE("RegionBudget: a second store may be damaged only after the placement driver has repaired the first") {
  PlacedCluster placed(3, 0, 3);
  REQUIRE(placed.cluster.MayDamage(StoreId(1)));
  placed.cluster.LoseDisk(StoreId(1));
  CHECK_FALSE(placed.cluster.MayDamage(StoreId(2)));
  CHECK_FALSE(placed.cluster.TryShrink(kFirstRawRegion));
  placed.Settle();
  CHECK(placed.cluster.replaced() == 1);
  CHECK(placed.cluster.MayDamage(StoreId(2)));
  REQUIRE(placed.cluster.TryShrink(kFirstRawRegion));
  CHECK_FALSE(placed.cluster.MayDamage(StoreId(2)));
}

TEST_CASE("RegionBudget: a store that restarts while it takes its seat in the placement driver back finishes that") {
  PlacedCluster placed(3, 0, 3);
  const StoreId store(2);
  placed.cluster.LoseDisk(store);
  const auto old_member_demoted = [&] {
    const std::vector<RegionMember>& members = placed.cluster.oracle().region_laws().driver_group().members;
    return members.size() == 4 && members[1].learner && !members[3].learner;
  };
  REQUIRE(placed.world.RunUntil(old_member_demoted, seconds(60)) == sim::RunOutcome::kConditionMet);
  placed.world.RunFor(milliseconds(10));
  for (const StoreId each : placed.cluster.stores()) placed.world.Restart(NodeIdOf(each), sim::CrashKind::kProcessKill);
  placed.Settle();
  CHECK(placed.cluster.oracle().region_laws().driver_group().members.size() == 3);
}

TEST_CASE("RegionBudget: the replica count decides, not the number of stores") {
  CHECK_FALSE(PlacedCluster(5, 0, 2).cluster.MayDamage(StoreId(1)));
  PlacedCluster placed(5, 0, 5);
  placed.cluster.MarkDamaged(StoreId(1));
  REQUIRE(placed.cluster.MayDamage(StoreId(2)));
  placed.cluster.MarkDamaged(StoreId(2));
  CHECK_FALSE(placed.cluster.MayDamage(StoreId(3)));
}

TEST_CASE("RegionBudget: a founder that is gone for good still counts in the placement driver's group") {
  PlacedCluster placed(3, 1, 3);
  REQUIRE(placed.cluster.MayLeave(StoreId(1)));
  placed.cluster.SwitchOff(StoreId(1));
  CHECK_FALSE(placed.cluster.Misplaced().empty());
  placed.Settle();
  CHECK_FALSE(placed.cluster.MayDamage(StoreId(2)));
  CHECK(placed.cluster.MayDamage(StoreId(4)));
  CHECK_FALSE(placed.cluster.MayLeave(StoreId(4)));
}

}  // namespace
}  // namespace orrery::faults
