#include "faults/joining/machines.h"

#include <fmt/core.h>

#include <algorithm>

#include "faults/recovery/recovered_cluster.h"
#include "raft/region/peer_id.h"
#include "runtime/address_book.h"
#include "runtime/base/probe.h"
#include "runtime/fiber/domain.h"
#include "runtime/fiber/scheduler.h"
#include "runtime/process.h"
#include "server/join/find_place.h"
#include "server/node.h"
#include "server/node/store_data.h"
#include "server/node/store_services.h"
#include "server/node_layers.h"

namespace orrery::faults {
namespace {

constexpr Duration kSupervisorTick = milliseconds(20);
constexpr size_t kJoinedVoters = 3;
/// Beyond the clients of any workload.
constexpr uint32_t kFirstMachineClient = 100'000;
constexpr char kJoinedStatusPort[] = ":7780";

NodeId SearchNodeOf(size_t machine) {
  return ClientNodeOf(kFirstMachineClient + static_cast<uint32_t>(machine));
}

/// A process that does one thing with a dialer, and exits with the result. All clusters share its network.
class DialingNode final : public Node, private joining::Dialer {
 public:
  using Body = std::function<Status(joining::Dialer&, RpcTransport&)>;

  DialingNode(Runtime& runtime, const Machines& machines, Body body)
      : runtime_(runtime),
        machines_(machines),
        transport_(RpcEnvironment::Of(runtime)),
        rpc_(transport_),
        task_(runtime.domain.Spawn(
            "main", [this, body = std::move(body)] { runtime_.process.Exit(body(*this, transport_)); })) {}

  void RequestStop() override {}

 private:
  Result<joining::Greeting> Greet(const std::string& address, Deadline) override {
    runtime_.scheduler.SleepFor(milliseconds(1));
    Result<joining::Greeting> greeting = machines_.GreetingAt(address, runtime_.network.self().node);
    runtime_.scheduler.SleepFor(milliseconds(1));
    return greeting;
  }
  Result<joining::ClusterLine> LineTo(ClusterId) override { return joining::ClusterLine{runtime_, rpc_}; }

  Runtime& runtime_;
  const Machines& machines_;
  RpcTransport transport_;
  RpcClient rpc_;
  Task task_;
};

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

Machines::Machines(sim::World& world, const ClusterShape& shape, Random random)
    : world_(world), shape_(shape), random_(random), oracle_(ClocksOf(world)), machines_(kCount), results_(kSlots) {
  const NodeFactory unset = [](Runtime&) -> std::unique_ptr<Node> { ORRERY_UNREACHABLE("it is set before each boot"); };
  for (size_t i = 0; i < kCount; ++i) {
    ExchangeDisk(i, nullptr);
    world_.AddNode(SearchNodeOf(i), unset, {.name = fmt::format("machine{}", i + 1), .knows_everyone = false});
  }
  for (size_t i = 0; i < kSlots; ++i) {
    world_.AddNode(NodeOfSlot(i), unset,
                   {.name = fmt::format("command{}", i + 1), .has_engine = false, .knows_everyone = false});
  }
  world_.OnExit([this](const sim::NodeExit& exit) {
    exits_[exit.node] = exit.reason;
    for (size_t slot = 0; slot < kSlots; ++slot) {
      if (exit.node == NodeOfSlot(slot)) results_[slot] = exit.reason;
    }
  });
}

std::string Machines::AddressOf(size_t machine) {
  return fmt::format("machine{}:7700", machine + 1);
}

std::vector<std::string> Machines::Addresses(size_t count) {
  std::vector<std::string> addresses;
  for (size_t i = 0; i < count; ++i) addresses.push_back(AddressOf(i));
  return addresses;
}

NodeId Machines::NodeOfSlot(size_t slot) {
  return SearchNodeOf(kCount + slot);
}

// ---- What the operator does. ----

void Machines::SwitchOn(size_t machine) {
  ORRERY_ASSERT(!IsOn(machine));
  machines_[machine].refusal = Status::Ok();
  StartSearch(machine);
}

void Machines::SwitchOff(size_t machine, sim::CrashKind kind) {
  Machine& own = machines_[machine];
  if (const NodeId node = ProcessOf(machine); node.valid()) {
    world_.Crash(node, kind);
    own.disk->PutBack(world_.DiskOf(node));
    exits_.erase(node);
  }
  own.phase = Phase::kOff;
}

Machines::Disk Machines::ExchangeDisk(size_t machine, Disk disk) {
  ORRERY_ASSERT(!IsOn(machine));
  if (disk == nullptr) disk = std::make_unique<sim::SimDisk>(sim::SimDiskOptions{.random = random_.Split("disk")});
  machines_[machine].place.reset();
  return std::exchange(machines_[machine].disk, std::move(disk));
}

void Machines::LosePowerAtMutation(size_t machine, uint64_t k) {
  if (machines_[machine].phase != Phase::kSearching) return;
  machines_[machine].has_crash_pending = true;
  world_.CrashAtDiskMutation(SearchNodeOf(machine), k, sim::CrashKind::kPowerLoss);
}

void Machines::Start(size_t slot, Command command) {
  Interrupt(slot);
  results_[slot].reset();
  world_.SetFactory(NodeOfSlot(slot), [this, command = std::move(command)](Runtime& runtime) {
    return std::make_unique<DialingNode>(runtime, *this, [&runtime, command](joining::Dialer& dialer, RpcTransport&) {
      return command(runtime, dialer);
    });
  });
  world_.Boot(NodeOfSlot(slot));
}

void Machines::Interrupt(size_t slot) {
  if (world_.IsUp(NodeOfSlot(slot))) ORRERY_PROBE(world_.probes(), "faults.joining.command_interrupted");
  world_.Crash(NodeOfSlot(slot), sim::CrashKind::kProcessKill);
}

// ---- What can be seen. ----

NodeId Machines::ProcessOf(size_t machine) const {
  const Phase phase = machines_[machine].phase;
  return phase == Phase::kSearching ? SearchNodeOf(machine)
         : phase == Phase::kStore   ? NodeIdOf(StoreOn(machine))
                                    : NodeId();
}

StoreId Machines::StoreOn(size_t machine) const {
  return machines_[machine].place ? machines_[machine].place->store : StoreId();
}

std::string Machines::StatusAddressOf(size_t machine) const {
  return world_.NameOf(NodeIdOf(StoreOn(machine))) + kJoinedStatusPort;
}

sim::NodeSet Machines::NodesOf(size_t machine) const {
  sim::NodeSet nodes = {SearchNodeOf(machine)};
  for (const StoreId store : machines_[machine].stores) nodes.push_back(NodeIdOf(store));
  return nodes;
}

Result<joining::Greeting> Machines::GreetingAt(const std::string& address, NodeId caller) const {
  for (size_t i = 0; i < kCount; ++i) {
    const NodeId node = ProcessOf(i);
    if (AddressOf(i) != address || !node.valid() || !world_.IsUp(node)) continue;
    if (node != caller && !(world_.Reachable(caller, node) && world_.Reachable(node, caller))) break;
    if (machines_[i].phase == Phase::kStore) return joining::Greeting{machines_[i].place->cluster, node};
    if (machines_[i].is_blank) return joining::Greeting{ClusterId(), node};
  }
  return Status(StatusCode::kUnavailable, "no answer");
}

const Store* Machines::RunningStore(size_t machine) {
  Node* const node = machines_[machine].phase == Phase::kStore ? world_.NodeOf(ProcessOf(machine)) : nullptr;
  const std::optional<NodeLayers> layers = node == nullptr ? std::nullopt : LayersOf(*node);
  return layers ? &layers->data.store() : nullptr;
}

bool Machines::IsRegistered(size_t machine) {
  if (RunningStore(machine) == nullptr) return false;
  return LayersOf(*world_.NodeOf(ProcessOf(machine)))->services.driver()->agent()->registration().ok();
}

bool Machines::HoldsDriver(size_t machine) {
  const Store* const store = RunningStore(machine);
  return store != nullptr && store->peers().contains(kPdRegion);
}

std::set<Machines::Life> Machines::RunningLives() {
  std::set<Life> lives;
  for (size_t i = 0; i < kCount; ++i) {
    if (const Store* store = RunningStore(i)) lives.emplace(store->parts().self.store, store->parts().self.incarnation);
  }
  return lives;
}

std::vector<Region> Machines::Groups() {
  std::vector<Region> groups;
  for (const auto& [id, region] : regions()) groups.push_back(region);
  for (size_t i = 0; i < kCount; ++i) {
    if (!HoldsDriver(i) || StoreOn(i) != oracle_.LeaderOf(kPdRegion)) continue;
    if (const Peer& peer = *RunningStore(i)->peers().at(kPdRegion); peer.is_leader()) groups.push_back(peer.region());
  }
  return groups;
}

std::string Machines::Unsettled() {
  for (size_t i = 0; i < kCount; ++i) {
    if (IsOn(i) && !IsRegistered(i)) {
      return fmt::format("machine {} has not registered (last refusal: {})", i + 1, machines_[i].refusal.ToString());
    }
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
  return regions().empty() ? "there are no regions" : oracle_.region_laws().Gap();
}

// ---- The supervisor. ----

bool Machines::Run(Duration span, const std::function<bool()>& until) {
  const Duration end = world_.Now() + span;
  while (!failure_) {
    if (until && until()) return true;
    if (world_.Now() >= end) return false;
    world_.Schedule(std::min(end, world_.Now() + kSupervisorTick), "joining/supervisor", [this] { is_due_ = true; });
    const auto is_due = [this] {
      // The checks of a store's state hold for its current directory, not for one that the cluster is about to refuse.
      if (returned_.empty()) state_checker_.Look();
      return std::exchange(is_due_, false);
    };
    const sim::RunOutcome outcome = world_.RunUntil(is_due, 2 * kSupervisorTick);
    if (const LawReport& verdict = oracle_.verdict(); verdict.verdict == LawReport::Verdict::kBroken) {
      Fail({sim::ExitCode::kSafety, verdict.law, verdict.kind, "among joined stores: " + verdict.words});
    }
    if (outcome != sim::RunOutcome::kConditionMet) {
      Fail({sim::ExitCode::kLiveness, std::string(sim::RunOutcomeName(outcome)), "joining", world_.Describe()});
    }
    CheckFounders();
    for (size_t i = 0; i < kCount && !failure_; ++i) Supervise(i);
  }
  return false;
}

void Machines::Supervise(size_t machine) {
  if (const NodeId node = ProcessOf(machine); node.valid() && !world_.IsUp(node)) OnEnded(machine, node);
  if (failure_ || world_.Now() < machines_[machine].due) return;
  if (machines_[machine].phase == Phase::kBeforeSearch) StartSearch(machine);
  if (machines_[machine].phase == Phase::kBeforeStore) StartStore(machine);
}

void Machines::OnEnded(size_t machine, NodeId node) {
  Machine& own = machines_[machine];
  own.disk->PutBack(world_.DiskOf(node));
  const auto exit = exits_.extract(node);
  const bool has_searched = std::exchange(own.phase, Phase::kBeforeSearch) == Phase::kSearching;
  // Real processes take a moment too, in which others must not get the same id.
  own.due = world_.Now() + milliseconds(random_.Between(0, 1000));
  if (exit.empty() || (own.has_crash_pending && exit.mapped().code() == StatusCode::kIoError)) {
    ORRERY_PROBE(world_.probes(), "faults.joining.crashed_while_settling");
    return;
  }
  const Status& reason = exit.mapped();
  if (reason.code() == StatusCode::kConflict || reason.code() == StatusCode::kAlreadyExists) {
    own.refusal = reason;
    if (has_searched) own.phase = Phase::kRefused;
  } else if (has_searched && reason.ok()) {
    own.refusal = Status::Ok();
    own.phase = Phase::kBeforeStore;
    CheckPlace(machine);
  } else {
    Fail({sim::ExitCode::kNodeCrashed, "unexplained-exit", "joining",
          fmt::format("machine {} exited by itself: {}", machine + 1, reason.ToString())});
  }
}

void Machines::StartSearch(size_t machine) {
  Machine& own = machines_[machine];
  const NodeId node = SearchNodeOf(machine);
  own.phase = Phase::kSearching;
  own.has_crash_pending = false;
  own.is_blank = !own.disk->Peek(kStoreIdentFile);
  const joining::JoinOptions options{.join = Addresses(kJoinedVoters),
                                     .address = AddressOf(machine),
                                     .rejoins = true,
                                     .refusal = own.refusal,
                                     .store = shape_.options};
  world_.DiskOf(node).PutBack(*own.disk);
  world_.SetFactory(node, [this, &own, options](Runtime& runtime) {
    const auto search = [&own, &runtime, options](joining::Dialer& dialer, RpcTransport& transport) {
      ORRERY_ASSIGN_OR_RETURN(own.place, joining::FindPlace(runtime, dialer, transport, options));
      return Status::Ok();
    };
    return std::make_unique<DialingNode>(runtime, *this, search);
  });
  world_.Boot(node);
}

void Machines::StartStore(size_t machine) {
  Machine& own = machines_[machine];
  const joining::Place place = *own.place;
  const NodeId node = NodeIdOf(place.store);
  const NodeFactory factory = [this, machine, place](Runtime& runtime) {
    // It knows only what joining has told it.
    for (const NodeId other : world_.nodes()) runtime.addresses.Remove(other);
    for (const StoreAddress& each : place.known.stores) {
      if (!each.address.empty()) runtime.addresses.Set(NodeIdOf(each.store), each.address);
    }
    StoreConfig config = ConfigAfterLoss(shape_, place.store, place.cluster, false);
    config.address = AddressOf(machine);
    config.status_address = StatusAddressOf(machine);
    config.placement.members = place.known.drivers;
    config.placement.replicas = config.placement.pd_members = kJoinedVoters;
    config.observer = oracle_.ObserverOf(place.store);
    return CreateNode(runtime, config);
  };
  if (std::ranges::count(world_.nodes(), node) == 0) world_.AddNode(node, factory);
  world_.SetFactory(node, factory);
  state_checker_.Watch(place.store);
  own.stores.insert(place.store);
  own.phase = Phase::kStore;
  own.has_crash_pending = false;
  world_.DiskOf(node).PutBack(*own.disk);
  world_.Boot(node);
}

// ---- Invariants. ----

void Machines::Fail(Failure failure) {
  if (!failure_) failure_ = std::move(failure);
}

void Machines::CheckPlace(size_t machine) {
  const joining::Place& place = *machines_[machine].place;
  if (initialised_.valid() && place.cluster != initialised_) {
    return Fail({sim::ExitCode::kSafety, "joining-second-cluster", "adopted",
                 fmt::format("machine {} became store {} of cluster {}, although cluster {} was initialised",
                             machine + 1, place.store.value(), place.cluster.value(), initialised_.value())});
  }
  const auto [cluster, owner] = owners_.try_emplace(place.store, place.cluster, machine).first->second;
  if (owner != machine) {
    return Fail({sim::ExitCode::kSafety, cluster == place.cluster ? "joining-id-twice" : "joining-second-cluster", "",
                 fmt::format("{} and {} have both become store {}", AddressOf(owner), AddressOf(machine),
                             place.store.value())});
  }
  const StoreIdent ident = DecodeStoreIdent(machines_[machine].disk->Peek(kStoreIdentFile).value()).value();
  CheckReplacement({ident.store, ident.incarnation});
}

/// A directory that has been replaced never returns to its regions, so each of them must keep a majority of others.
void Machines::CheckReplacement(StoreLife life) {
  const Incarnation earlier = std::exchange(latest_lives_[life.store], life.incarnation);
  if (earlier != life.incarnation) oracle_.OnDiskLost(life.store);
  replaced_.erase({life.store, life.incarnation});
  std::vector<Incarnation>& lives = lives_[life.store];
  const bool is_new = std::ranges::count(lives, life.incarnation) == 0;
  if (is_new) lives.push_back(life.incarnation);
  returned_.erase(life.store);
  if (life.incarnation != lives.back()) returned_.insert(life.store);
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
void Machines::CheckFounders() {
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

void Machines::CheckMayStop(size_t machine) {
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
