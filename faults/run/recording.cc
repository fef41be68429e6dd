#include "faults/run/recording.h"

#include <algorithm>
#include <tuple>

#include "faults/run/signature.h"
#include "faults/run/simulation.h"
#include "faults/scenario/knobs.h"

namespace orrery::faults {

void Recording::Begin(const RunPlan& plan) {
  capsule_ = Capsule();
  capsule_.build = ThisBuild();
  capsule_.scenario = plan.scenario;
  capsule_.choices = plan.choices;
  // Taken apart, so that a new field that is not recorded does not compile. Clients are counted by the workloads,
  // which also say whether some of them speak Redis' protocol.
  const auto& [stores, spares, clients, clients_together, placement, redis, labels, shards, large_requests,
               tikv_clients, driver, lying_fsync, founding, options, options_seed, slice_units, encrypted, finalized,
               mixed_releases, access_clients, first_access_client, public_addresses, restarts_stores, client_options,
               configure] = plan.shape;
  ORRERY_ASSERT(public_addresses.empty());                          // A served run has a recording of its own kind.
  ORRERY_ASSERT(restarts_stores && !client_options && !configure);  // Only stories change these.
  static_cast<void>(clients);
  static_cast<void>(redis);
  static_cast<void>(labels);
  static_cast<void>(shards);
  static_cast<void>(mixed_releases);
  static_cast<void>(large_requests);
  static_cast<void>(access_clients);
  static_cast<void>(first_access_client);
  capsule_.cluster = {.stores = stores,
                      .spares = spares,
                      .clients_together = clients_together,
                      .placement = placement,
                      .tikv_clients = tikv_clients,
                      .driver = driver,
                      .lying_fsync = lying_fsync,
                      .slow_founder = founding.slow_founder,
                      .slow_founder_factor = founding.slow_founder_factor,
                      .options_seed = options_seed,
                      .slice_units = slice_units,
                      .encrypted = encrypted,
                      .finalized = finalized,
                      .loses_majority = plan.loses_majority,
                      .joins = plan.joins,
                      .founded_by_joining = founding.by_joining,
                      .first_version = founding.version,
                      .knobs = NamedKnobs(options)};
  capsule_.safety = plan.safety;
  capsule_.liveness_limit = plan.liveness_limit;
  capsule_.events_max = plan.events_max;
  capsule_.safety_only = plan.safety_only;
  for (const WorkloadPlan& workload : plan.workloads) {
    capsule_.workloads.push_back(CapsuleWorkload{.name = workload.name, .options = workload.options});
  }
}

Capsule Recording::Finish(const SimulationReport& report) const {
  Capsule capsule = capsule_;
  for (CapsuleWorkload& workload : capsule.workloads) {
    std::sort(workload.operations.begin(), workload.operations.end(),
              [](const OperationEntry& a, const OperationEntry& b) {
                return std::tuple(a.client, a.operation.ordinal) < std::tuple(b.client, b.operation.ordinal);
              });
  }
  for (const StaleEntry& entry : report.stale) capsule.choices.latencies.erase(entry.id);
  capsule.expected = {.exit_code = report.exit_code,
                      .outcome = report.outcome,
                      .signature = Signature(report),
                      .fingerprint = report.events > 0 ? report.fingerprint.ToString() : ""};
  return capsule;
}

}  // namespace orrery::faults
