#include "faults/joining/joining_drill.h"

#include <fmt/core.h>

#include <algorithm>
#include <functional>
#include <utility>

#include "api/protocol/http/http_fetch.h"
#include "client/settings_client.h"
#include "runtime/address_book.h"
#include "runtime/base/probe.h"
#include "runtime/clock.h"
#include "runtime/fiber/scheduler.h"
#include "server/join/founding.h"
#include "storage/store_ident.h"

namespace orrery::faults {
namespace {

constexpr size_t kFounders = 3;
constexpr size_t kOperatorSlot = JoinedCluster::kSlots - 1;
constexpr uint64_t kDrillActions = 2;
constexpr uint32_t kDrillWriters = 2;
constexpr Duration kCommandPatience = seconds(10);

sim::CrashKind DrawEnd(Random& random) {
  return random.Chance(0.5) ? sim::CrashKind::kPowerLoss : sim::CrashKind::kProcessKill;
}

Deadline CommandDeadline(Runtime& runtime) {
  return Deadline::After(runtime.clock.Now(), kCommandPatience);
}

Status CheckFinalized(PdClient& pd, Deadline deadline) {
  ORRERY_ASSIGN_OR_RETURN(const Bytes answer,
                          pd.Ask(KvMethod::kMembers, Encode(ChecksumRequest{.region = kPdRegion}), deadline));
  ORRERY_ASSIGN_OR_RETURN(const MembersResponse members, Decode<MembersResponse>(answer));
  ORRERY_ASSIGN_OR_RETURN(ClusterSettings settings, ReadSettings(pd, deadline));
  if (members.cluster_version == kClusterVersion && settings["adapt_raw"] == "true") return Status::Ok();
  return {StatusCode::kConflict,
          fmt::format("`ctl init` has succeeded, but the cluster has version {} and adapt_raw={}",
                      members.cluster_version, settings["adapt_raw"])};
}

}  // namespace

JoiningDrill::JoiningDrill(SimCluster& earlier, Random random)
    : world_(earlier.world()),
      random_(random),
      machines_(world_, earlier.shape(), random.Split("machines"), &earlier),
      names_(world_, machines_, random.Split("names")),
      hidden_(JoinedCluster::kCount),
      replaced_(JoinedCluster::kCount) {
  for (const NodeId node : world_.nodes()) world_.Crash(node, sim::CrashKind::kProcessKill);
}

std::optional<Failure> JoiningDrill::Run(Duration patience) {
  patience_ = patience;
  bool goes_on = Found(random_.Split("founding")) && StartClients();
  for (uint64_t action = 0; goes_on && action < kDrillActions; ++action) {
    Random random = random_.Split("action").Split(action);
    const uint64_t choice = random.Below(5);
    if (choice == 2 || random.Chance(0.5)) SwitchAllOn();
    if (!Settle("join")) return machines_.failure();
    goes_on = choice < 2 ? HideDisks(random) : choice == 2 ? RemoveAndRejoin(random) : RestartInTurn(random);
  }
  if (goes_on && TryReplacedDisks(random_.Split("return")) && ChangeAddresses(random_.Split("addresses")) &&
      JudgeWrites())
    ORRERY_PROBE(world_.probes(), "faults.joining.finished");
  return machines_.failure();
}

// ---- Founding. ----

bool JoiningDrill::Found(Random random) {
  const size_t count = kFounders + random.Below(JoinedCluster::kCount - kFounders + 1);
  names_.Share(count);
  for (size_t i = 0; i < count; ++i) machines_.SwitchOn(i);
  for (size_t i = 0; i < kFounders; ++i) {
    if (random.Chance(0.2)) machines_.LosePowerAtMutation(i, 1 + random.Below(16));
  }
  StartInit(0, random);
  if (random.Chance(0.4)) StartInit(1, random);
  for (uint64_t steps = random.Below(10); steps > 0; --steps) {
    const uint64_t adopted = world_.SightingOf("server.join.adopted").count;
    const bool awaits_adoption = random.Chance(0.5);
    machines_.Run(milliseconds(random.Between(0, 1500)),
                  [&] { return awaits_adoption && world_.SightingOf("server.join.adopted").count > adopted; });
    DisturbFounding(random);
  }
  Heal();
  for (size_t i = 0; i < count; ++i) Unhide(i);
  const auto init = [count](Runtime& runtime, joining::Dialer& dialer) {
    return joining::FoundCluster(runtime, dialer, JoinedCluster::Addresses(count), true, CommandDeadline(runtime))
        .status();
  };
  const auto check = [this](Runtime& runtime, joining::Dialer& dialer) {
    return WithDriver(dialer, [&](PdClient& pd) { return CheckFinalized(pd, CommandDeadline(runtime)); });
  };
  machines_.Interrupt(0);
  machines_.Interrupt(1);
  return Insist("init", init) && Settle("init") && Insist("finalize", check);
}

void JoiningDrill::DisturbFounding(Random& random) {
  const size_t machine = random.Below(MachinesOn());
  const size_t slot = random.Below(kOperatorSlot);
  switch (random.Below(8)) {
    case 0:
    case 1: return StartInit(slot, random);
    case 2: return machines_.Interrupt(slot);
    case 3: machines_.SwitchOff(machine, sim::CrashKind::kPowerLoss); return machines_.SwitchOn(machine);
    case 4: return Partition(random);
    case 5: return Heal();
    default: return !hidden_[machine] ? Hide(machine, random) : Unhide(machine);
  }
}

void JoiningDrill::StartInit(size_t slot, Random& random) {
  std::vector<std::string> endpoints = JoinedCluster::Addresses(MachinesOn());
  std::swap(endpoints[0], endpoints[random.Below(kFounders)]);
  if (random.Chance(0.3)) endpoints = {DrillNames::kShared};
  machines_.Start(slot, [endpoints](Runtime& runtime, joining::Dialer& dialer) {
    return joining::FoundCluster(runtime, dialer, endpoints, true, CommandDeadline(runtime)).status();
  });
}

/// As an operator who tries to repair a store that waits. Only that store can know of the cluster, so it must reach it.
void JoiningDrill::InitAlone(size_t machine) {
  ORRERY_PROBE(world_.probes(), "faults.joining.init_alone");
  machines_.Start(0, [machine](Runtime& runtime, joining::Dialer& dialer) {
    return joining::FoundCluster(runtime, dialer, {JoinedCluster::AddressOf(machine)}, true, CommandDeadline(runtime))
        .status();
  });
  machines_.Run(seconds(2), [this] { return machines_.ResultOf(0).has_value(); });
  machines_.Interrupt(0);
}

bool JoiningDrill::StartClients() {
  SimCluster& cluster = machines_.cluster();
  world_.Boot(cluster.site().operator_node);
  cluster.RunOnOperator("clients", [this](ClientHost& host) {
    for (size_t i = 0; i < kFounders; ++i)
      host.runtime().addresses.Set(NodeIdOf(StoreId(i + 1)), JoinedCluster::AddressOf(i));
    client_ = &host;
    for (uint32_t writer = 0; writer < kDrillWriters; ++writer) {
      client_->Spawn({"ledger", writer}, [this, writer](ClientHost& own) {
        ledger_.RunWriter(own, writer, random_.Split("writer").Split(writer));
      });
    }
    // So that stores which join later get replicas.
    client_->Spawn("splits", [this](ClientHost& own) {
      Random random = random_.Split("splits");
      for (uint64_t splits = 1 + random.Below(4); splits > 0; --splits) {
        const Result<uint64_t> id = own.pd().GetIds(1, own.DeadlineIn(kCommandPatience));
        if (id.ok())
          own.admin().Split(ledger_.DrawRowKey(random), RegionId(*id), own.DeadlineIn(seconds(2))).IgnoreError();
      }
    });
  });
  machines_.Run(seconds(2));
  return !machines_.failure();
}

// ---- Disks that are not mounted. ----

void JoiningDrill::Hide(size_t machine, Random& random) {
  bool is_another_visible = false;
  for (size_t i = 0; i < JoinedCluster::kCount; ++i) is_another_visible |= i != machine && machines_.StoreOn(i).valid();
  if (!is_another_visible || hidden_[machine]) return;
  ORRERY_PROBE(world_.probes(), "faults.joining.disk_hidden");
  machines_.SwitchOff(machine, DrawEnd(random));
  hidden_[machine] = machines_.ExchangeDisk(machine, std::nullopt);
  machines_.SwitchOn(machine);
}

void JoiningDrill::Unhide(size_t machine) {
  if (!hidden_[machine]) return;
  machines_.SwitchOff(machine, sim::CrashKind::kProcessKill);
  if (machines_.DiskOf(machine).Peek(kStoreIdentFile)) {
    replaced_[machine] = std::exchange(hidden_[machine], std::nullopt);
  } else {
    ORRERY_PROBE(world_.probes(), "faults.joining.disk_returned");
    machines_.ExchangeDisk(machine, std::exchange(hidden_[machine], std::nullopt));
  }
  machines_.SwitchOn(machine);
}

bool JoiningDrill::HideDisks(Random random) {
  std::vector<size_t> victims;
  if (MachinesOn() > kFounders && random.Chance(0.6)) {
    // Two voters of one region, with which the placement driver may well keep its majority.
    const auto place = static_cast<ptrdiff_t>(random.Below(machines_.regions().size()));
    const Region& region = std::next(machines_.regions().begin(), place)->second;
    for (size_t i = MachinesOn(); i > 0 && victims.size() < 2; --i) {
      if (region.MemberOn(machines_.StoreOn(i - 1)) != nullptr) victims.push_back(i - 1);
    }
  } else {
    for (uint64_t count = 1 + random.Below(3); count > 0; --count) victims.push_back(random.Below(MachinesOn()));
  }
  for (const size_t machine : victims) {
    Hide(machine, random);
    if (random.Chance(0.3)) machines_.LosePowerAtMutation(machine, 1 + random.Below(12));
    if (random.Chance(0.3)) machines_.Run(milliseconds(random.Between(0, 3000)));
  }
  const bool founder_runs = std::any_of(hidden_.begin(), hidden_.begin() + kFounders, std::logical_not());
  if (founder_runs && !victims.empty() && random.Chance(0.5)) InitAlone(victims.back());
  if (random.Chance(0.7)) StartInit(0, random);
  if (random.Chance(0.3)) Partition(random);
  machines_.Run(milliseconds(random.Between(2000, 10'000)));
  Heal();
  machines_.Interrupt(0);
  for (const size_t machine : victims) Unhide(machine);
  return Settle("unhide");
}

/// The mount returns after an empty directory has taken its place. If the cluster refuses it, the operator goes back.
bool JoiningDrill::TryReplacedDisks(Random random) {
  for (size_t i = 0; i < JoinedCluster::kCount; ++i) {
    if (!replaced_[i]) continue;
    if (!Settle("return")) return false;
    machines_.SwitchOff(i, sim::CrashKind::kProcessKill);
    const JoinedCluster::Disk substitute = machines_.ExchangeDisk(i, std::exchange(replaced_[i], std::nullopt));
    machines_.SwitchOn(i);
    if (random.Chance(0.5)) {
      Partition(random);
      machines_.Run(milliseconds(random.Between(0, 6000)));
      Heal();
    }
    if (!machines_.Run(patience_, [&] { return machines_.IsRefused(i) || machines_.IsRegistered(i); })) {
      return NoProgress("return", "a directory that was replaced is neither accepted nor refused");
    }
    if (!machines_.IsRefused(i)) continue;
    ORRERY_PROBE(world_.probes(), "faults.joining.replaced_disk_refused");
    machines_.SwitchOff(i, sim::CrashKind::kProcessKill);
    machines_.ExchangeDisk(i, substitute);
    machines_.SwitchOn(i);
  }
  return Settle("return");
}

// ---- Scaling and restarts. ----

bool JoiningDrill::RemoveAndRejoin(Random random) {
  const size_t machine = random.Below(random.Chance(0.6) ? kFounders : JoinedCluster::kCount);
  const StoreId store = machines_.StoreOn(machine);
  const auto change = [this, store](PdMethod method) {
    return [this, store, method](Runtime& runtime, joining::Dialer& dialer) {
      return WithDriver(dialer, [&](PdClient& pd) { return pd.ChangeStore(method, store, CommandDeadline(runtime)); });
    };
  };
  if (!Insist("drain", change(PdMethod::kDrainStore))) return false;
  if (random.Chance(0.5)) {
    Partition(random);
    machines_.Run(milliseconds(random.Between(0, 4000)));
    Heal();
  }
  if (!Insist("remove", change(PdMethod::kRemoveStore))) return false;
  ORRERY_PROBE(world_.probes(), "faults.joining.store_removed");
  machines_.cluster().damage().OnRemoved(store);
  machines_.SwitchOff(machine, DrawEnd(random));
  if (random.Chance(0.4)) machines_.ExchangeDisk(machine, std::nullopt);
  machines_.SwitchOn(machine);
  for (int crashes = 0; crashes < 2 && random.Chance(0.5); ++crashes) {
    machines_.Run(milliseconds(random.Between(0, 1500)));
    machines_.LosePowerAtMutation(machine, 1 + random.Below(30));
  }
  return Settle("rejoin");
}

/// As a StatefulSet does it: each store is stopped as soon as the one before it has answered /caught-up.
bool JoiningDrill::RestartInTurn(Random random) {
  size_t machine = random.Below(MachinesOn());
  for (size_t restarts = 0; restarts < kFounders; ++restarts, machine = (machine + 1) % MachinesOn()) {
    machines_.CheckMayStop(machine);
    machines_.SwitchOff(machine, DrawEnd(random));
    if (random.Chance(0.5)) machines_.ExchangeDisk(machine, std::nullopt);
    machines_.SwitchOn(machine);
    if (random.Chance(0.2)) {
      Partition(random);
      machines_.Run(milliseconds(random.Between(0, 3000)));
      Heal();
    }
    const auto probe = [this, machine](Runtime& runtime, joining::Dialer&) -> Status {
      if (!machines_.IsRegistered(machine)) return {StatusCode::kUnavailable, "the store has not registered"};
      constexpr size_t kAnswerBytesMax = 4096;
      ORRERY_ASSIGN_OR_RETURN(const HttpResponse answer,
                              FetchPage(runtime, machines_.StatusAddressOf(machine), "/caught-up", kAnswerBytesMax,
                                        CommandDeadline(runtime)));
      return answer.status == 200 ? Status::Ok() : Status(StatusCode::kUnavailable, answer.body);
    };
    if (!Insist("caught-up", probe)) return false;
    ORRERY_PROBE(world_.probes(), "faults.joining.caught_up");
  }
  return true;
}

// ---- Addresses. ----

bool JoiningDrill::ChangeAddresses(Random random) {
  if (MachinesOn() < JoinedCluster::kCount && random.Chance(0.5)) return JoinMisaddressed(random);
  return random.Chance(0.5) ? MoveAll(random) : Misaddress(random);
}

/// No store is listening yet when the others look for it, and none knows another's new address.
bool JoiningDrill::MoveAll(Random& random) {
  const size_t count = MachinesOn();
  for (size_t i = 0; i < count; ++i) {
    machines_.SwitchOff(i, DrawEnd(random));
    names_.Rename(i);
  }
  for (size_t i = 0; i < count; ++i) machines_.SwitchOn(i);
  if (random.Chance(0.5)) {
    Partition(random);
    machines_.Run(milliseconds(random.Between(0, 6000)));
    Heal();
  }
  if (!Settle("move")) return false;
  world_.RunInNode(machines_.cluster().site().operator_node, [this, count](Runtime& runtime) {
    for (size_t i = 0; i < count; ++i) runtime.addresses.Set(NodeIdOf(machines_.StoreOn(i)), machines_.AdvertisedBy(i));
  });
  ORRERY_PROBE(world_.probes(), "faults.joining.all_moved");
  return true;
}

/// A new machine advertises a name that only it knows, until the name server learns it.
bool JoiningDrill::JoinMisaddressed(Random& random) {
  const size_t machine = MachinesOn();
  names_.KeepLocal(machine);
  machines_.SwitchOn(machine);
  if (machines_.Run(milliseconds(random.Between(4000, 8000)), [&] { return machines_.StoreOn(machine).valid(); })) {
    machines_.Fail(
        {sim::ExitCode::kSafety, "joining-wrong-address", "joined",
         fmt::format("{} has got an id, although no other machine knows that name", machines_.AdvertisedBy(machine))});
  }
  Heal();
  return Settle("name");
}

/// The name of a store becomes unknown to the others, while it runs or for its next start.
bool JoiningDrill::Misaddress(Random& random) {
  const size_t machine = random.Below(MachinesOn());
  machines_.SetMisaddressed(machine, true);
  names_.KeepLocal(machine);
  if (random.Chance(0.5)) {
    machines_.SwitchOff(machine, DrawEnd(random));
    machines_.SwitchOn(machine);
  }
  if (!machines_.Run(patience_, [&] { return machines_.CountsAsUnreachable(machine) && !machines_.Leads(machine); })) {
    machines_.Fail({sim::ExitCode::kLiveness, "joining-wrong-address", "unnoticed",
                    fmt::format("no other machine knows {}, but its store has not noticed, or still leads",
                                machines_.AdvertisedBy(machine))});
    return false;
  }
  ORRERY_PROBE(world_.probes(), "faults.joining.misaddressed");
  machines_.Run(milliseconds(random.Between(0, 4000)));
  Heal();
  if (!machines_.Run(patience_, [&] { return !machines_.CountsAsUnreachable(machine); })) {
    return NoProgress("name", "a store still counts as unreachable after its name was corrected");
  }
  machines_.SetMisaddressed(machine, false);
  return Settle("name");
}

bool JoiningDrill::JudgeWrites() {
  world_.RunInNode(machines_.cluster().site().operator_node, [this](Runtime&) {
    client_->KillSpawned();
    client_->Spawn("judge",
                   [this](ClientHost& host) { judged_ = ledger_.Judge(host, {}, host.DeadlineIn(patience_)); });
  });
  if (!machines_.Run(2 * patience_, [this] { return judged_.has_value(); })) return NoProgress("read", "no answer");
  if (!judged_->ok()) return NoProgress("read", judged_->status().ToString());
  const LawReport& report = judged_->value();
  if (report.verdict != LawReport::Verdict::kBroken) return true;
  machines_.Fail({sim::ExitCode::kSafety, "joining-lost-write", report.kind, report.words});
  return false;
}

// ---- Means. ----

void JoiningDrill::Partition(Random& random) {
  if (random.Chance(0.4)) names_.Disturb(random);
  sim::NodeSet sides[2];
  const auto add = [&](NodeId node) { sides[random.Chance(0.3) ? 0 : 1].push_back(node); };
  for (size_t i = 0; i < JoinedCluster::kCount; ++i) add(JoinedCluster::NodeOf(i));
  for (size_t slot = 0; slot < kOperatorSlot; ++slot) add(JoinedCluster::NodeOfSlot(slot));
  if (sides[0].empty() || sides[1].empty()) return;
  world_.Partition(sides[0], sides[1], random.Chance(0.7) ? sim::Symmetry::kBothWays : sim::Symmetry::kOneWay);
}

void JoiningDrill::Heal() {
  world_.HealNetwork();
  names_.Heal();
}

void JoiningDrill::SwitchAllOn() {
  names_.Share(JoinedCluster::kCount);
  for (size_t i = 0; i < JoinedCluster::kCount; ++i) {
    if (!machines_.IsOn(i)) machines_.SwitchOn(i);
  }
}

/// They are the first ones.
size_t JoiningDrill::MachinesOn() const {
  size_t count = 0;
  while (count < JoinedCluster::kCount && machines_.IsOn(count)) ++count;
  return count;
}

bool JoiningDrill::Settle(const char* step) {
  return machines_.Run(patience_, [this] { return machines_.Unsettled().empty(); }) ||
         NoProgress(step, machines_.Unsettled());
}

bool JoiningDrill::Insist(const char* step, const JoinedCluster::Command& command) {
  machines_.Start(kOperatorSlot, [this, command](Runtime& runtime, joining::Dialer& dialer) {
    const Deadline deadline = Deadline::After(runtime.clock.Now(), patience_);
    while (true) {
      Status status = command(runtime, dialer);
      if (status.ok() || deadline.PassedAt(runtime.clock.Now())) return status;
      runtime.scheduler.SleepFor(milliseconds(100));
    }
  });
  const std::optional<Status>& result = machines_.ResultOf(kOperatorSlot);
  if (!machines_.Run(2 * patience_, [&] { return result.has_value(); })) return NoProgress(step, "the command hangs");
  return result->ok() || NoProgress(step, result->ToString());
}

bool JoiningDrill::NoProgress(const char* step, const std::string& words) {
  machines_.Fail({sim::ExitCode::kLiveness, "joining-no-progress", step, words + "\n" + world_.Describe()});
  return false;
}

Status JoiningDrill::WithDriver(joining::Dialer& dialer, const std::function<Status(PdClient&)>& call) {
  ORRERY_ASSIGN_OR_RETURN(const joining::ClusterLine line, dialer.LineTo(ClusterId()));
  std::vector<StoreId> stores;
  for (size_t i = 0; i < JoinedCluster::kCount; ++i) {
    const StoreId store = machines_.StoreOn(i);
    if (!store.valid()) continue;
    stores.push_back(store);
    line.runtime.addresses.Set(NodeIdOf(store), machines_.AdvertisedBy(i));
  }
  PdClient pd(line.runtime, line.rpc, stores);
  return call(pd);
}

}  // namespace orrery::faults
