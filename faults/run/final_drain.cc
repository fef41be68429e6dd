#include "faults/run/final_drain.h"

#include <fmt/core.h>

#include <string>
#include <utility>

namespace orrery::faults {
namespace {

constexpr double kDrainShare = 0.4;

}  // namespace

FinalDrain::FinalDrain(SimCluster& cluster, RegionOperator& regions, bool has_spares, Random draw,
                       std::function<void()> on_stop)
    : cluster_(cluster) {
  if (has_spares && draw.Chance(kDrainShare)) {
    drained_ = cluster.stores()[draw.Below(cluster.stores().size())];
    if (!cluster.MayLeave(drained_)) drained_ = StoreId();
  }
  if (!drained_.valid()) {
    // A late copy of a request may have left a store draining that the regions need.
    if (!IsDone()) regions.DrainForGood(StoreId());
    return;
  }
  regions.DrainForGood(drained_);
  // Somebody restarts it meanwhile, as people do with what they want to replace.
  const Duration soon(draw.Between(Duration(seconds(1)).count(), Duration(seconds(15)).count()));
  sim::World& world = cluster.world();
  world.Schedule(world.Now() + soon, "maintenance", [&world, store = drained_, tell = std::move(on_stop)] {
    tell();
    world.RequestStop(NodeIdOf(store));
  });
}

bool FinalDrain::IsEmptied() const {
  return !drained_.valid() || cluster_.oracle().region_laws().ReplicasOn(drained_) == 0;
}

bool FinalDrain::IsDone() const {
  return IsEmptied() && cluster_.Misplaced().empty() && cluster_.oracle().region_laws().Gap().empty();
}

Failure FinalDrain::Complaint() const {
  const auto failure = [this](std::string symptom, const std::string& words) {
    return Failure{
        sim::ExitCode::kLiveness, "regions-unsettled", std::move(symptom),
        fmt::format("{} s after the last write: {}\n{}", kPatience / seconds(1), words, cluster_.world().Describe())};
  };
  const RegionLaws& laws = cluster_.oracle().region_laws();
  if (!laws.Gap().empty()) return failure("map", laws.Gap());
  if (IsEmptied()) return failure("replicas", cluster_.Misplaced());
  return failure("drained-store", fmt::format("store {}, which was to be drained, holds {} replicas", drained_.value(),
                                              laws.ReplicasOn(drained_)));
}

}  // namespace orrery::faults
