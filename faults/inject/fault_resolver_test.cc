#include "faults/inject/fault_resolver.h"

#include <doctest/doctest.h>

#include <algorithm>

#include "faults/scenario/knobs.h"
#include "sim/world.h"

namespace orrery::faults {
namespace {

/// A cluster that has a leader.
class Led {
 public:
  explicit Led(uint32_t stores, uint32_t spares = 0)
      : world_({.choices = {.seed = 11}}),
        cluster_(world_,
                 ClusterShape{.stores = stores, .spares = spares, .options = DrawStoreOptions(Random(11), false)}) {
    cluster_.Initialise();
    const auto led = [&] { return cluster_.initialised() && cluster_.oracle().leader().valid(); };
    REQUIRE(world_.RunUntil(led, seconds(60)) == sim::RunOutcome::kConditionMet);
  }
  ~Led() {
    for (const NodeId node : world_.nodes()) world_.Crash(node, sim::CrashKind::kProcessKill);
  }
  Led(const Led&) = delete;
  Led& operator=(const Led&) = delete;

  SimCluster& cluster() { return cluster_; }
  NodeId leader() const { return NodeIdOf(cluster_.oracle().leader()); }

 private:
  sim::World world_;
  SimCluster cluster_;
};

bool Holds(const std::vector<NodeId>& nodes, NodeId node) {
  return std::count(nodes.begin(), nodes.end(), node) > 0;
}

TEST_CASE("FaultResolver: what a kind lets a plan choose is what makes a difference to the fault") {
  Led led(5, 1);
  const FaultResolver resolver(led.cluster());
  for (const FaultInfo& info : AllFaults()) {
    CAPTURE(info.name);
    const FaultLimits limits = LimitsOf(info.kind);
    bool lasts = false;
    int aimed = 0;
    for (uint64_t i = 0; i < 20; ++i) {
      const std::optional<FaultEntry> brief = resolver.Resolve(info.kind, Random(i), seconds(1));
      const std::optional<FaultEntry> longer = resolver.Resolve(info.kind, Random(i), seconds(4));
      lasts = lasts || brief != longer;
      if (!brief || !limits.aims) continue;
      FaultEntry fault = *brief;
      if (!resolver.TakeAim(fault, Aim::kLeader, StoreId())) continue;
      ++aimed;
      const bool alone = fault.targets.size() == 1 || fault.others.size() == 1;
      CHECK(alone);
      CHECK((Holds(fault.targets, led.leader()) || Holds(fault.others, led.leader())));
    }
    CHECK(lasts == limits.lasts);
    CHECK((aimed > 0) == limits.aims);
  }
}

TEST_CASE("FaultResolver: a partition one way that is aimed makes a store deaf, or mute") {
  Led led(3);
  const FaultResolver resolver(led.cluster());
  int deaf = 0;
  int mute = 0;
  for (uint64_t i = 0; i < 40; ++i) {
    std::optional<FaultEntry> fault = resolver.Resolve(FaultKind::kPartitionOneWay, Random(i), seconds(1));
    if (!fault) continue;
    REQUIRE(resolver.TakeAim(*fault, Aim::kLeader, StoreId()));
    REQUIRE(fault->targets.size() + fault->others.size() == 3);  // Clients are on neither side.
    (fault->targets.size() == 1 ? mute : deaf) += 1;
    CHECK(Holds(fault->targets.size() == 1 ? fault->targets : fault->others, led.leader()));
  }
  CHECK(deaf > 5);
  CHECK(mute > 5);
}

TEST_CASE("SimCluster: as many members may lose durable state as leave a quorum, in every size") {
  constexpr size_t kMayBeLost[] = {0, 0, 1, 1, 2};
  for (uint32_t stores = 1; stores <= 5; ++stores) {
    CAPTURE(stores);
    Led led(stores);
    SimCluster& cluster = led.cluster();
    size_t damaged = 0;
    for (const StoreId store : cluster.stores()) {
      if (!cluster.MayDamage(store)) break;
      cluster.MarkDamaged(store);
      ++damaged;
    }
    CHECK(damaged == kMayBeLost[stores - 1]);
  }
}

TEST_CASE("FaultResolver: a fault that is aimed at the place of a moment strikes only a store") {
  Led led(3);
  const FaultResolver resolver(led.cluster());
  FaultEntry fault = resolver.Resolve(FaultKind::kPowerLoss, Random(1), seconds(1)).value();
  CHECK_FALSE(resolver.TakeAim(fault, Aim::kThere, StoreOf(SimCluster::ClientNode(0))));
  CHECK(resolver.TakeAim(fault, Aim::kThere, StoreId(2)));
}

}  // namespace
}  // namespace orrery::faults
