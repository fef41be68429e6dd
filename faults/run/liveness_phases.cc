#include "faults/run/liveness_phases.h"

#include <fmt/core.h>

#include <algorithm>
#include <utility>

#include "faults/inject/frozen_faults.h"
#include "runtime/base/probe.h"
#include "sim/trace.h"

namespace orrery::faults {
namespace {

constexpr Duration kPhaseLookInterval = milliseconds(50);
/// Each of a client's operations may take the whole bound, and so may the waits of its own accord.
constexpr int kPhaseLimitInBounds = 2 * OperationBound::kServedMin;

}  // namespace

LivenessPhases::LivenessPhases(SimCluster& cluster, FaultExecutor& executor, ClientRunner& clients,
                               std::function<bool()> is_broken, Duration limit)
    : cluster_(cluster),
      world_(cluster.world()),
      executor_(executor),
      clients_(clients),
      bound_(cluster.invariants().Get<OperationBound>()),
      is_broken_(std::move(is_broken)),
      limit_(limit) {}

sim::RunOutcome LivenessPhases::RunFrozen(const Random& random) {
  const FrozenFaults frozen = ChooseFrozenFaults(cluster_, random);
  clients_.OnFaultsEnded();
  executor_.StopAndHeal();
  if (!frozen.faults.empty()) {
    NotePhase("frozen: " + frozen.words);
    ORRERY_PROBE(world_.probes(), "faults.phase.frozen");
    executor_.Freeze(frozen.faults);
    clients_.Reconnect(frozen.outsiders);
    const sim::RunOutcome outcome = JudgeCore(frozen.outsiders, "the only fault left is that " + frozen.words);
    if (outcome != sim::RunOutcome::kConditionMet || is_broken_()) return outcome;
    bound_.Judge(OperationBound::Scope::kNobody, "");
    executor_.StopAndHeal();
  }
  NotePhase("healed");
  cluster_.OnHealed();
  clients_.Reconnect({});
  return sim::RunOutcome::kConditionMet;
}

sim::RunOutcome LivenessPhases::JudgeCore(const std::set<StoreId>& outsiders, const std::string& circumstances) {
  const SimCluster::Positions committed = cluster_.Committed();
  const Duration caught_up_by = world_.Now() + std::max(limit_, bound_.bound());
  for (const auto& [region, position] : committed) {
    for (const StoreId store : cluster_.ReplicasOf(region)) caught_up_.Count(!outsiders.contains(store));
  }
  bound_.Judge(OperationBound::Scope::kQuorum, circumstances);
  const auto is_done = [&] {
    const std::set<StoreId> core = CoreWithout(cluster_, outsiders);
    // A change of members that was under way, or a replica that moves, may take the core's quorum away.
    if (!CanServe(cluster_, core)) {
      ORRERY_PROBE(world_.probes(), "faults.phase.core_lost_quorum");
      bound_.Judge(OperationBound::Scope::kNobody, "");
      return true;
    }
    const std::string behind = LookAtReplicas(core, committed);
    if (!behind.empty() && world_.Now() >= caught_up_by) {
      cluster_.Break("not-caught-up", behind + ", although " + circumstances, "");
    }
    return behind.empty() && bound_.AreAllServed();
  };
  return Await(is_done, std::max(limit_, kPhaseLimitInBounds * bound_.bound()));
}

sim::RunOutcome LivenessPhases::RunHealed() {
  // Members that come and go while a client is away leave it with nobody to ask, until its operator tells it.
  const auto is_known = [this](StoreId store) { return cluster_.KnownToClients(store); };
  if (std::ranges::none_of(cluster_.Holders(), is_known)) {
    ORRERY_PROBE(world_.probes(), "faults.phase.no_store_known");
    return sim::RunOutcome::kConditionMet;
  }
  // A store that was switched off for good is a fault that no healing ends.
  const bool lacks_store = cluster_.shape().placement && cluster_.Holders().size() < cluster_.stores().size();
  bound_.Judge(lacks_store ? OperationBound::Scope::kQuorum : OperationBound::Scope::kAll, "all faults are healed");
  const SimCluster::Positions committed = cluster_.Committed();
  const auto is_done = [&] {
    LookAtReplicas(CoreWithout(cluster_, {}), committed);  // The final checks require that all replicas catch up.
    return bound_.AreAllServed();
  };
  return Await(is_done, std::max(limit_, kPhaseLimitInBounds * bound_.bound()));
}

sim::RunOutcome LivenessPhases::Await(const std::function<bool()>& is_done, Duration span) {
  const Duration end = world_.Now() + span;
  while (!is_done() && !is_broken_()) {
    if (world_.Now() >= end) {
      bound_.RequireAllServed();
      break;
    }
    // A look is an event of its own: where others happen to fall differs between a run and its replay.
    world_.Schedule(world_.Now() + kPhaseLookInterval, "phase", [this] { is_look_due_ = true; });
    const auto is_due = [this] { return is_broken_() || std::exchange(is_look_due_, false); };
    const sim::RunOutcome outcome = world_.RunUntil(is_due, 2 * kPhaseLookInterval);
    if (outcome != sim::RunOutcome::kConditionMet) return outcome;
  }
  return sim::RunOutcome::kConditionMet;
}

std::string LivenessPhases::LookAtReplicas(const std::set<StoreId>& core, const SimCluster::Positions& positions) {
  const ClusterOracle& oracle = cluster_.oracle();
  std::string first;
  for (const auto& [region, position] : positions) {
    if (oracle.region_laws().WasAbsorbed(region)) continue;
    std::set<StoreId> current = core;
    for (const StoreId store : cluster_.ReplicasOf(region)) {
      const LogIndex applied = oracle.StandingOf(store, region).value_or(ClusterOracle::Standing()).applied;
      if (applied >= position || current.erase(store) == 0 || !first.empty()) continue;
      first = fmt::format("region {}: store {} has applied {} of the {} entries that were committed before this phase",
                          region.value(), store.value(), applied.value(), position.value());
    }
    if (!oracle.ElectorateOf(region).IsQuorum(current)) bound_.RestartTime();
  }
  return first;
}

void LivenessPhases::NotePhase(const std::string& words) {
  if (world_.trace() != nullptr) world_.trace()->Line(world_.Now().count(), 0, "run", "phase", words);
}

}  // namespace orrery::faults
