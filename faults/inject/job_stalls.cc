#include "faults/inject/job_stalls.h"

#include <fmt/core.h>

#include <algorithm>

#include "faults/cluster/sim_cluster.h"
#include "faults/scenario/run_features.h"
#include "runtime/base/probe.h"
#include "sim/heap_account.h"
#include "sim/held_fibers.h"

namespace orrery::faults {
namespace {

/// The roles of the fibers that work in the background. Those from "split" to "compare" have one for each region.
constexpr std::string_view kBackgroundRoles[] = {"garbage collector",
                                                 "cleanup",
                                                 "cleanup: timers",
                                                 "visit",
                                                 "learn reads",
                                                 "learn safe points",
                                                 "merge driver",
                                                 "split",
                                                 "merge",
                                                 "snapshot sender",
                                                 "snapshot receiver",
                                                 "install",
                                                 "destroy",
                                                 "clear",
                                                 "fetch",
                                                 "hash",
                                                 "compare",
                                                 "scrub: files",
                                                 "scrub: replicas",
                                                 "damage repair",
                                                 "store agent",
                                                 "region reports",
                                                 "placement driver",
                                                 "placement driver's members",
                                                 "etcd leader",
                                                 "access policy",
                                                 "feed: sweeper",
                                                 "push",
                                                 "raw pins",
                                                 "redis redelivery",
                                                 "redis: changes",
                                                 "compaction",
                                                 "engine: journal",
                                                 "engine: maintenance",
                                                 "engine: deletions"};
/// The share of the roles that one run stalls.
constexpr double kStalledRolesShare = 0.25;
/// The n-th step of one kind on a store stalls with the probability 1 / (n + kStallOddsMin).
constexpr double kStallOddsMin = 3;
/// A stall lasts for this time, doubled up to six times.
constexpr Duration kShortestStall = milliseconds(200);
constexpr uint64_t kStallLengths = 7;
constexpr Duration kStallLookInterval = milliseconds(100);

}  // namespace

JobStalls::JobStalls(SimCluster& cluster)
    : cluster_(cluster), random_(cluster.world().choices().Of(sim::ChoiceStream::kBuggify, kStallsJobs)) {}

void JobStalls::Start() {
  sim::World& world = cluster_.world();
  if (!HasFeature(world.choices(), kStallsJobs)) return;
  for (const std::string_view role : kBackgroundRoles) {
    if (random_.Split("roles").Split(role).Chance(kStalledRolesShare)) roles_.push_back(role);
  }
  for (const StoreId store : cluster_.stores()) {
    if (!world.IsUp(NodeIdOf(store))) continue;
    sim::HoldFibers(world.RuntimeOf(NodeIdOf(store)), std::bind_front(&JobStalls::Holds, this, store));
  }
}

/// A store that is asked to stop waits for its jobs.
bool JobStalls::MayLast(StoreId store, Duration until) {
  sim::World& world = cluster_.world();
  return !cluster_.healed() && world.Now() < until && world.IsUp(NodeIdOf(store)) &&
         !world.StopRequestedAt(NodeIdOf(store)) && world.probes().Buggify(kStallsJobs.data(), 1);
}

bool JobStalls::Holds(StoreId store, const Fiber& fiber) {
  const std::string_view role = fiber.role();
  if (cluster_.healed() || std::ranges::find(roles_, role) == roles_.end()) return false;
  const sim::HeapAccount::Scope of_the_harness(0);
  if (const auto stalled = stalled_until_.find(fiber.name_hash()); stalled != stalled_until_.end()) {
    if (MayLast(store, stalled->second)) return true;
    stalled_until_.erase(stalled);
    return false;
  }
  const std::string_view wait = fiber.waiting_in();
  const uint64_t step = ++steps_[{store, role, wait}];
  Random draw = random_.Split(store.value()).Split(role).Split(wait).Split(step);
  if (!draw.Chance(1 / (static_cast<double>(step) + kStallOddsMin))) return false;
  sim::World& world = cluster_.world();
  const Duration length = kShortestStall * (1 << draw.Below(kStallLengths));
  const Duration until = world.Now() + length;
  if (!MayLast(store, until)) return false;
  ORRERY_PROBE(world.probes(), "faults.stall.job");
  if (wait == "completion") ORRERY_PROBE(world.probes(), "faults.stall.after_disk_work");
  world.RecordNote("stalls", fiber.name_hash(),
                   fmt::format("store {}: the job \"{}\" ({}) stalls for {} ms after its wait \"{}\"", store.value(),
                               role, fiber.key(), length / milliseconds(1), wait));
  cluster_.invariants().OnFault({.kind = FaultKind::kLateJob, .lasts = length, .targets = {NodeIdOf(store)}});
  stalled_until_[fiber.name_hash()] = until;
  AwaitEnd(store, until);
  return true;
}

void JobStalls::AwaitEnd(StoreId store, Duration until) {
  sim::World& world = cluster_.world();
  world.Schedule(world.Now() + kStallLookInterval, "stalls", [this, &world, store, until] {
    if (MayLast(store, until)) return AwaitEnd(store, until);
    // A store that restarted during the stall has other fibers, but asking about those again does no harm.
    if (world.IsUp(NodeIdOf(store))) sim::OfferHeldFibers(world.RuntimeOf(NodeIdOf(store)));
  });
}

}  // namespace orrery::faults
