#include "faults/joining/drill_names.h"

#include <fmt/core.h>

#include <utility>

#include "runtime/base/probe.h"

namespace orrery::faults {
namespace {

constexpr char kSharedHost[] = "stores";
constexpr size_t kJoinNames = 3;
/// The C library gives up on a silent name server after this time.
constexpr Duration kSilentLookup = seconds(10);

}  // namespace

DrillNames::DrillNames(sim::World& world, JoinedCluster& machines, Random random)
    : world_(world), machines_(machines), random_(random) {
  world_.SetName("silent", {.delay = kSilentLookup, .fails = true});
  world_.SetName("unknown", {});
  Heal();
  SetJoin();
}

std::string DrillNames::HostOf(size_t machine) {
  const std::string& address = machines_.AdvertisedBy(machine);
  return address.substr(0, address.rfind(':'));
}

sim::NameRecord DrillNames::RecordOf(size_t machine) const {
  Random draw = random_.Split("delay").Split(machine);
  const bool is_slow = draw.Chance(0.2);
  return {.machines = {JoinedCluster::NodeOf(machine)}, .delay = milliseconds(is_slow ? draw.Between(1, 700) : 0)};
}

sim::NameRecord DrillNames::SharedRecord() const {
  sim::NameRecord record;
  for (size_t i = 0; i < shared_count_; ++i) record.machines.push_back(JoinedCluster::NodeOf(i));
  return record;
}

void DrillNames::SetJoin() {
  Random draw = random_.Split("join");
  std::vector<std::string> join;
  if (draw.Chance(0.3)) join = {"silent:1", "unknown:1"};
  if (draw.Chance(0.4)) {
    join.emplace_back(kShared);
  } else {
    for (size_t i = 0; i < kJoinNames; ++i) join.push_back(machines_.AdvertisedBy(i));
  }
  machines_.cluster().machines().SetJoin(std::move(join));
}

void DrillNames::Share(size_t count) {
  shared_count_ = count;
  world_.SetName(kSharedHost, SharedRecord());
}

void DrillNames::Disturb(Random& random) {
  ORRERY_PROBE(world_.probes(), "faults.names.failing");
  const size_t machine = random.Below(JoinedCluster::kCount + 1);
  const Duration delay = random.Chance(0.5) ? kSilentLookup : Duration::zero();
  world_.SetName(machine < JoinedCluster::kCount ? HostOf(machine) : kSharedHost, {.delay = delay, .fails = true});
}

void DrillNames::Heal() {
  for (size_t i = 0; i < JoinedCluster::kCount; ++i) world_.SetName(HostOf(i), RecordOf(i));
  world_.SetName(kSharedHost, SharedRecord());
}

void DrillNames::Rename(size_t machine) {
  world_.SetName(HostOf(machine), {});
  machines_.cluster().machines().Advertise(JoinedCluster::NameOf(machine), fmt::format("moved{}:1", ++renames_));
  world_.SetName(HostOf(machine), RecordOf(machine));
  SetJoin();
}

void DrillNames::KeepLocal(size_t machine) {
  sim::NameRecord record = RecordOf(machine);
  record.known_only_to = JoinedCluster::NodeOf(machine);
  world_.SetName(HostOf(machine), std::move(record));
}

}  // namespace orrery::faults
