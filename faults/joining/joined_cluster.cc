#include "faults/joining/joined_cluster.h"

#include <fmt/core.h>

#include <algorithm>

#include "faults/cluster/sim_dialer.h"
#include "faults/recovery/later_cluster.h"
#include "raft/region/peer_id.h"
#include "runtime/base/probe.h"
#include "server/node/store_data.h"
#include "server/node/store_services.h"
#include "server/node_layers.h"

namespace orrery::faults {
namespace {

constexpr Duration kSupervisorTick = milliseconds(20);
constexpr size_t kJoinedVoters = 3;
/// Beyond the clients of any workload.
constexpr uint32_t kFirstCommandClient = 100'000;
constexpr NodeId kJoinedOperator = ClientNodeOf(200'000);
constexpr char kJoinedStatusPort[] = ":7780";

ClusterShape JoinedShape(sim::World& world, const ClusterShape& first) {
  ClusterShape shape = LaterShape(first);
  shape.stores = shape.driver.replicas = kJoinedVoters;
  shape.founding.by_joining = true;
  shape.configure = [&world](StoreConfig& config) {
    config.status_address = world.NameOf(NodeIdOf(config.store)) + kJoinedStatusPort;
    config.placement.pd_members = kJoinedVoters;
  };
  return shape;
}

ClusterSite JoinedSite() {
  ClusterSite site{.machines = {}, .founders = {}, .has_issued_ids = true, .operator_node = kJoinedOperator};
  for (size_t i = 0; i < JoinedCluster::kCount; ++i) site.machines.push_back(JoinedCluster::NameOf(i));
  for (uint64_t id = 1; id <= kJoinedVoters; ++id) site.founders.emplace_back(id);
  return site;
}

/// How many of the region's voters are among `lives`, and how many it has.
std::pair<size_t, size_t> CountVotersAmong(const Region& region,
                                           const std::set<std::pair<StoreId, Incarnation>>& lives) {
  std::pair<size_t, size_t> counts;
  for (const RegionMember& member : region.members) {
    if (member.learner) continue;
    counts.first += lives.count({member.life.store, member.life.incarnation});
    ++counts.second;
  }
  return counts;
}

}  // namespace

JoinedCluster::JoinedCluster(sim::World& world, const ClusterShape& shape, Random random, SimCluster* earlier)
    : world_(world), random_(random), cluster_(world, JoinedShape(world, shape), JoinedSite(), earlier) {
  cluster_.OnPlace(std::bind_front(&JoinedCluster::CheckPlace, this));
  for (size_t i = 0; i < kCount; ++i) {
    cluster_.ExpectExit(NameOf(i), StatusCode::kConflict);
    cluster_.ExpectExit(NameOf(i), StatusCode::kAlreadyExists);
  }
  for (size_t i = 0; i < kSlots; ++i) {
    world_.AddNode(NodeOfSlot(i), nullptr,
                   {.name = fmt::format("command{}", i + 1), .has_engine = false, .knows_everyone = false});
  }
}

StoreId JoinedCluster::NameOf(size_t machine) {
  constexpr uint64_t kBeyondIssuedIds = 900'000'001;
  return StoreId(kBeyondIssuedIds + machine);
}

std::string JoinedCluster::AddressOf(size_t machine) {
  return faults::AddressOf(NameOf(machine));
}

std::vector<std::string> JoinedCluster::Addresses(size_t count) {
  std::vector<std::string> addresses;
  for (size_t i = 0; i < count; ++i) addresses.push_back(AddressOf(i));
  return addresses;
}

NodeId JoinedCluster::NodeOfSlot(size_t slot) {
  return ClientNodeOf(kFirstCommandClient + static_cast<uint32_t>(slot));
}

// ---- What the operator does. ----

void JoinedCluster::SwitchOn(size_t machine) {
  ORRERY_ASSERT(!IsOn(machine));
  is_on_[machine] = true;
  cluster_.EnsureUp(NameOf(machine));
}

void JoinedCluster::SwitchOff(size_t machine, sim::CrashKind kind) {
  world_.Crash(NodeOf(machine), kind);
  is_on_[machine] = false;
  restart_at_[machine].reset();
}

JoinedCluster::Disk JoinedCluster::ExchangeDisk(size_t machine, const Disk& disk) {
  ORRERY_ASSERT(!IsOn(machine));
  Machines& machines = cluster_.machines();
  Disk earlier = machines.CopyDisk(NameOf(machine));
  disk ? machines.PutBack(NameOf(machine), *disk) : machines.WipeDisk(NameOf(machine));
  return earlier;
}

void JoinedCluster::LosePowerAtMutation(size_t machine, uint64_t k) {
  if (!cluster_.machines().IsSearching(NameOf(machine))) return;
  world_.CrashAtDiskMutation(NodeOf(machine), k, sim::CrashKind::kPowerLoss);
}

void JoinedCluster::Start(size_t slot, Command command) {
  Interrupt(slot);
  results_[slot].reset();
  world_.SetFactory(NodeOfSlot(slot), [this, slot, command = std::move(command)](Runtime& runtime) {
    return CreateDialingNode(runtime, cluster_.machines(),
                             [this, slot, &runtime, command](joining::Dialer& dialer, RpcTransport&) {
                               return results_[slot].emplace(command(runtime, dialer));
                             });
  });
  world_.Boot(NodeOfSlot(slot));
}

void JoinedCluster::Interrupt(size_t slot) {
  if (world_.IsUp(NodeOfSlot(slot))) ORRERY_PROBE(world_.probes(), "faults.joining.command_interrupted");
  world_.Crash(NodeOfSlot(slot), sim::CrashKind::kProcessKill);
}

// ---- What can be seen. ----

std::string JoinedCluster::StatusAddressOf(size_t machine) const {
  return world_.NameOf(NodeOf(machine)) + kJoinedStatusPort;
}

const Store* JoinedCluster::RunningStore(size_t machine) {
  Node* const node = world_.NodeOf(NodeOf(machine));
  const std::optional<NodeLayers> layers = node == nullptr ? std::nullopt : LayersOf(*node);
  return layers ? &layers->data.store() : nullptr;
}

bool JoinedCluster::IsRegistered(size_t machine) {
  if (RunningStore(machine) == nullptr) return false;
  return LayersOf(*world_.NodeOf(NodeOf(machine)))->services.driver()->agent()->registration().ok();
}

bool JoinedCluster::HoldsDriver(size_t machine) {
  const Store* const store = RunningStore(machine);
  return store != nullptr && store->peers().contains(kPdRegion);
}

bool JoinedCluster::Leads(size_t machine) {
  const Store* const store = RunningStore(machine);
  return store != nullptr &&
         std::ranges::any_of(store->peers(), [](const auto& each) { return each.second->is_leader(); });
}

bool JoinedCluster::CountsAsUnreachable(size_t machine) {
  if (RunningStore(machine) == nullptr) return false;
  return LayersOf(*world_.NodeOf(NodeOf(machine)))->services.fitness().addresses().is_unreachable();
}

std::set<JoinedCluster::Life> JoinedCluster::RunningLives() {
  std::set<Life> lives;
  for (size_t i = 0; i < kCount; ++i) {
    if (const Store* store = RunningStore(i)) lives.emplace(store->parts().self.store, store->parts().self.incarnation);
  }
  return lives;
}

std::vector<Region> JoinedCluster::Groups() {
  std::vector<Region> groups;
  for (const auto& [id, region] : regions()) groups.push_back(region);
  for (size_t i = 0; i < kCount; ++i) {
    if (!HoldsDriver(i) || StoreOn(i) != cluster_.oracle().LeaderOf(kPdRegion)) continue;
    if (const Peer& peer = *RunningStore(i)->peers().at(kPdRegion); peer.is_leader()) groups.push_back(peer.region());
  }
  return groups;
}

std::string JoinedCluster::Unsettled() {
  for (size_t i = 0; i < kCount; ++i) {
    if (IsOn(i) && !IsRegistered(i)) return fmt::format("machine {} has not registered", i + 1);
  }
  const std::set<Life> running = RunningLives();
  const std::vector<Region> groups = Groups();
  if (groups.empty() || groups.back().id != kPdRegion) return "the placement driver has no leader";
  for (const Region& group : groups) {
    const size_t voters = CountVotersAmong(group, running).first;
    if (voters == kJoinedVoters && group.members.size() == kJoinedVoters) continue;
    return fmt::format("{} has {} members, of which {} vote on running stores", ToString(group), group.members.size(),
                       voters);
  }
  return regions().empty() ? "there are no regions" : cluster_.oracle().region_laws().Gap();
}

// ---- The supervisor. ----

bool JoinedCluster::Run(Duration span, const std::function<bool()>& until) {
  const Duration end = world_.Now() + span;
  while (!failure_) {
    if (until && until()) return true;
    if (world_.Now() >= end) return false;
    const Duration tick = std::min(end - world_.Now(), kSupervisorTick);
    world_.Schedule(world_.Now() + tick, "joining/supervisor", [] {});  // Time passes even if every machine is off.
    if (std::optional<Failure> failure = cluster_.RunChecked(tick, nullptr)) Fail(*std::move(failure));
    CheckFounders();
    CheckAddresses();
    for (size_t i = 0; i < kCount && !failure_; ++i) Supervise(i);
  }
  return false;
}

void JoinedCluster::Supervise(size_t machine) {
  if (!IsOn(machine) || IsRefused(machine) || world_.IsUp(NodeOf(machine))) return;
  std::optional<Duration>& due = restart_at_[machine];
  if (!due) {
    ORRERY_PROBE(world_.probes(), "faults.joining.crashed_while_settling");
    due = world_.Now() + milliseconds(random_.Between(0, 1000));
  }
  if (world_.Now() < *due) return;
  due.reset();
  cluster_.EnsureUp(NameOf(machine));
}

// ---- Invariants. ----

void JoinedCluster::Fail(Failure failure) {
  if (!failure_) failure_ = std::move(failure);
}

void JoinedCluster::CheckPlace(StoreId machine, const joining::Place& place) {
  if (initialised_.valid() && place.cluster != initialised_) {
    return Fail(
        {sim::ExitCode::kSafety, "joining-second-cluster", "adopted",
         fmt::format("{} became store {} of cluster {}, although cluster {} was initialised",
                     faults::AddressOf(machine), place.store.value(), place.cluster.value(), initialised_.value())});
  }
  const auto [cluster, owner] = owners_.try_emplace(place.store, place.cluster, machine).first->second;
  if (owner != machine) {
    return Fail({sim::ExitCode::kSafety, cluster == place.cluster ? "joining-id-twice" : "joining-second-cluster", "",
                 fmt::format("{} and {} have both become store {}", faults::AddressOf(owner),
                             faults::AddressOf(machine), place.store.value())});
  }
  const StoreIdent ident = cluster_.machines().IdentOn(machine).value();
  CheckReplacement({ident.store, ident.incarnation});
}

/// A directory that has been replaced never returns to its regions, so each of them must keep a majority of others.
void JoinedCluster::CheckReplacement(StoreLife life) {
  const Incarnation earlier = std::exchange(latest_lives_[life.store], life.incarnation);
  if (earlier != life.incarnation) cluster_.damage().OnDirectoryReplaced(life.store);
  replaced_.erase({life.store, life.incarnation});
  std::vector<Incarnation>& lives = lives_[life.store];
  const bool is_new = std::ranges::count(lives, life.incarnation) == 0;
  if (is_new) lives.push_back(life.incarnation);
  returned_.erase(life.store);
  if (life.incarnation != lives.back()) returned_.insert(life.store);
  // The checks of a store's state hold for its current directory, not for one that the cluster is about to refuse.
  cluster_.SkipInvariants(!returned_.empty());
  if (!is_new || !earlier.valid()) return;
  replaced_.emplace(life.store, earlier);
  for (const auto& [id, region] : regions()) {
    const auto [lost, voters] = CountVotersAmong(region, replaced_);
    if (2 * lost < voters) continue;
    return Fail({sim::ExitCode::kSafety, "joining-lost-write", "replaced",
                 fmt::format("an empty directory became store {}, so {} of the {} voters of {} are replaced by empty "
                             "ones, and its acknowledged writes may be gone",
                             life.store.value(), lost, voters, ToString(region))});
  }
}

/// A second founding may reuse the cluster's id, but not the directories of the first.
void JoinedCluster::CheckFounders() {
  for (size_t i = 0; i < kCount; ++i) {
    if (!HoldsDriver(i)) continue;
    const Store* const store = RunningStore(i);
    if (!initialised_.valid()) initialised_ = store->parts().cluster;
    for (const RegionMember& member : store->peers().at(kPdRegion)->region().members) {
      if (AddedAt(member.peer) != LogIndex(0)) continue;
      if (founders_.try_emplace(member.peer, member.life).first->second == member.life) continue;
      Fail(
          {sim::ExitCode::kSafety, "joining-second-cluster", "initialised",
           fmt::format("two directories of store {} have each founded a placement driver", member.life.store.value())});
    }
  }
}

void JoinedCluster::CheckAddresses() {
  for (size_t i = 0; i < kCount; ++i) {
    if (is_misaddressed_[i] || !CountsAsUnreachable(i)) continue;
    Fail({sim::ExitCode::kSafety, "joining-wrong-address", "blamed",
          fmt::format("store {} counts as unreachable, although {} is its address", StoreOn(i).value(),
                      AdvertisedBy(i))});
  }
}

void JoinedCluster::CheckMayStop(size_t machine) {
  std::set<Life> others = RunningLives();
  std::erase_if(others, [&](const Life& life) { return life.first == StoreOn(machine); });
  for (const Region& group : Groups()) {
    const auto [left, voters] = CountVotersAmong(group, others);
    if (2 * left > voters) continue;
    Fail({sim::ExitCode::kSafety, "joining-lost-majority", "",
          fmt::format("/caught-up has let store {} stop, which leaves {} of the {} voters of {}",
                      StoreOn(machine).value(), left, voters, ToString(group))});
  }
}

}  // namespace orrery::faults
