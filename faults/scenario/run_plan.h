#pragma once

#include <string>
#include <vector>

#include "faults/capsule/capsule.h"
#include "faults/cluster/sim_cluster.h"
#include "faults/scenario/scenario.h"
#include "sim/choices.h"

namespace orrery::faults {

/// One run, whether drawn from a scenario or read from a capsule: what the simulation needs to know before it begins.
struct RunPlan {
  std::string scenario;
  std::string repro;  ///< The line that repeats it.
  sim::ChoiceOptions choices;
  ClusterShape shape;
  Duration safety{};
  Duration liveness_limit{};
  uint64_t events_max = 0;
  uint64_t safety_events = 0;  ///< As in Scenario. A capsule has the time at which its safety phase ended instead.
  /// After the healing, the data is read and the replicas are compared. The run does not wait for placement, garbage
  /// collection or sleep.
  bool safety_only = false;
  bool loses_majority = false;      ///< A RecoveryDrill takes the place of the last two phases.
  bool joins = false;               ///< A JoiningDrill follows, and `safety_only` is set.
  bool has_listed_faults = false;   ///< The scenario lists some.
  bool has_thinned_faults = false;  ///< This seed has left all of them out, or has made them rare and lasting.
  std::vector<WorkloadPlan> workloads;
  /// Drawn anew while it runs; empty for a capsule.
  std::vector<FaultPlan> faults;
  /// Where faults and operations are read instead of drawn; null: none. Outlives the run.
  const Capsule* capsule = nullptr;
};

/// The options that users get by default, for stores that suffer `faults`.
StoreOptions ProductionOptions(const std::vector<FaultPlan>& faults);
/// What the seed makes of a scenario.
RunPlan DrawPlan(const Scenario& written, const sim::ChoiceOptions& choices);
/// What a capsule says, but for its choices, which `choices` replace. Requires: capsule.Validate().
RunPlan PlanOf(const Capsule& capsule, const sim::ChoiceOptions& choices, std::string repro);

}  // namespace orrery::faults
