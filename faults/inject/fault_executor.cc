#include "faults/inject/fault_executor.h"

#include <fmt/core.h>

#include "faults/inject/faulty_sites.h"
#include "faults/inject/low_memory.h"
#include "sim/sim_offload.h"

namespace orrery::faults {
namespace {

Status Conflict(std::string why) {
  return Status(StatusCode::kConflict, std::move(why));
}

}  // namespace

FaultExecutor::FaultExecutor(SimCluster& cluster, Witness witness)
    : cluster_(cluster),
      world_(cluster.world()),
      witness_(std::move(witness)),
      regions_(cluster),
      calm_network_(world_.network_options()) {}

Status FaultExecutor::Execute(const FaultEntry& fault) {
  if (stopped_) return Conflict("the safety phase is over");
  const bool names_region = world_.trace() != nullptr && fault.kind >= FaultKind::kSplitRegion && fault.targets.empty();
  const std::optional<Region> region = names_region ? regions_.Choose(fault) : std::nullopt;
  ORRERY_RETURN_IF_ERROR(Perform(fault));
  const std::string words = Describe(fault);
  world_.RecordNote("nemesis", Hash64(words),
                    region ? fmt::format("{} region {}", fault.id, region->id.value()) : words);
  cluster_.invariants().OnFault(fault);
  if (witness_) witness_(fault);
  return Status::Ok();
}

Status FaultExecutor::Perform(const FaultEntry& fault) {
  if (fault.kind <= FaultKind::kStranger) return ExecuteNetwork(fault);
  if (fault.kind <= FaultKind::kGracefulRestart) return ExecuteProcess(fault);
  if (fault.kind == FaultKind::kTightDisks)
    return cluster_.low_space().TightenDisks(static_cast<uint32_t>(fault.amount));
  if (fault.kind <= FaultKind::kDirectorySyncError) return ExecuteDisk(fault);
  if (fault.kind == FaultKind::kLostStore) return LoseStore(StoreOf(fault.targets.at(0)));
  if (fault.kind >= FaultKind::kSplitRegion) return regions_.Begin(fault);
  if (fault.kind > FaultKind::kClockDrift) return ExecuteMembership(fault);
  if (fault.kind == FaultKind::kWallStep) {
    for (const NodeId node : fault.targets) world_.StepWallClock(node, Duration(fault.amount));
  } else {
    world_.SetDrift(fault.targets.at(0), fault.amount);
  }
  return Status::Ok();
}

Status FaultExecutor::ExecuteMembership(const FaultEntry& fault) {
  const StoreId target = StoreOf(fault.targets.at(0));
  ORRERY_RETURN_IF_ERROR(RequireMember(target));
  switch (fault.kind) {
    case FaultKind::kTransferLeader: cluster_.AskToTransfer(target); return Status::Ok();
    case FaultKind::kCompactLog: cluster_.AskToCompact(target); return Status::Ok();
    case FaultKind::kReplaceStore: return Replace(fault);
    case FaultKind::kReaddStore: return Readd(fault);
    default: ORRERY_UNREACHABLE(FaultName(fault.kind));
  }
}

Status FaultExecutor::Replace(const FaultEntry& fault) {
  const StoreId spare = StoreOf(fault.others.at(0));
  if (cluster_.members().contains(spare)) return Conflict(NodeText(fault.others[0]) + " is a member already");
  ORRERY_RETURN_IF_ERROR(RequireCalm());
  cluster_.AskToReplace(StoreOf(fault.targets.at(0)), spare);
  return Status::Ok();
}

/// While the store is away, one fewer votes; no member is damaged meanwhile, because the operator is at work. One that
/// is down leaves by the word of the others alone.
Status FaultExecutor::Readd(const FaultEntry& fault) {
  const size_t members_min = fault.how == "down" ? 3 : 2;
  if (cluster_.members().size() < members_min) return Conflict("too few members to remove one");
  ORRERY_RETURN_IF_ERROR(RequireCalm());
  const StoreId store = StoreOf(fault.targets.at(0));
  if (fault.how == "down") {
    if (world_.IsUp(NodeIdOf(store))) world_.Crash(NodeIdOf(store), sim::CrashKind::kProcessKill);
    cluster_.HoldDown(store, true);
  }
  cluster_.AskToReadd(store);
  return Status::Ok();
}

Status FaultExecutor::LoseStore(StoreId store) {
  ORRERY_RETURN_IF_ERROR(RequireBudget(store));
  if (!cluster_.MayLeave(store)) return Conflict("too few stores would be left");
  if (!cluster_.ReplacesDownStores()) return Conflict("the placement driver would wait for it beyond the run");
  cluster_.SwitchOff(store);
  return Status::Ok();
}

Status FaultExecutor::RequireCalm() const {
  if (!cluster_.OperatorIdle()) return Conflict("the operator is busy");
  return cluster_.damaged().empty() ? Status::Ok() : Conflict("a member is damaged");
}

void FaultExecutor::StopAndHeal() {
  stopped_ = true;
  regions_.Stop();
  world_.HealNetwork();
  for (const std::string_view site : kFaultySites) world_.EndBuggifySite(site);
  world_.SetNetworkOptions(calm_network_);
  for (const StoreId store : cluster_.stores()) {
    const NodeId node = NodeIdOf(store);
    world_.DiskOf(node).ClearFaults();
    world_.DiskOf(node).SetCapacity(UINT64_MAX);
    world_.SetDiskStuck(node, false);
    world_.SetDiskSlow(node, 1);
    if (world_.IsUp(node)) sim::EndJobDelays(world_.RuntimeOf(node));
    world_.Resume(node);
    EndLowMemory(world_, node);
    cluster_.HoldDown(store, false);
    cluster_.EnsureUp(store);
    cluster_.AskToReplaceDamaged(store);
  }
}

void FaultExecutor::Freeze(const std::vector<FaultEntry>& faults) {
  ORRERY_ASSERT(stopped_);
  for (const FaultEntry& fault : faults) {
    // A damaged store may be down already, and then only has to stay so.
    const Status begun =
        fault.kind == FaultKind::kKill ? CrashForAWhile(fault, sim::CrashKind::kProcessKill) : Perform(fault);
    if (!begun.ok()) continue;  // The store has ended in the very moment of its start.
    const std::string words = Describe(fault);
    world_.RecordNote("nemesis", Hash64(words), words);
    cluster_.invariants().OnFault(fault);
  }
}

Status FaultExecutor::RequireUp(StoreId store) const {
  return world_.IsUp(NodeIdOf(store)) ? Status::Ok() : Conflict(NodeText(NodeIdOf(store)) + " is down");
}

Status FaultExecutor::RequireMember(StoreId store) const {
  return cluster_.Holders().contains(store) ? Status::Ok() : Conflict(NodeText(NodeIdOf(store)) + " is not a member");
}

Status FaultExecutor::RequireBudget(StoreId store) const {
  ORRERY_RETURN_IF_ERROR(RequireMember(store));
  if (cluster_.MayDamage(store)) return Status::Ok();
  return Conflict("outside of the budget: the maximum number of members is already damaged or being replaced");
}

void FaultExecutor::Later(const FaultEntry& fault, Duration after, std::string_view what, std::function<void()> code) {
  world_.Schedule(world_.Now() + after, fmt::format("{}/{}", fault.id, what), [this, code = std::move(code)] {
    if (!stopped_) code();  // StopAndHeal has undone everything.
  });
}

void FaultExecutor::HealLater(const FaultEntry& fault, sim::RuleId rule) {
  Later(fault, fault.lasts, "heal", [this, rule] { world_.Heal(rule); });
}

void FaultExecutor::BootLater(const FaultEntry& fault, Duration after, StoreId store) {
  Later(fault, after, fmt::format("boot{}", store.value()), [this, store] {
    cluster_.HoldDown(store, false);
    cluster_.EnsureUp(store);
  });
}

void FaultExecutor::ReplaceLater(const FaultEntry& fault, StoreId damaged) {
  Later(fault, fault.lasts, "replace", [this, damaged] { cluster_.AskToReplaceDamaged(damaged); });
}

}  // namespace orrery::faults
