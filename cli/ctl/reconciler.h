#pragma once

#include <optional>
#include <string>
#include <vector>

#include "cli/ctl/reconcile_plan.h"
#include "client/pd_client.h"
#include "client/settings_client.h"
#include "server/page/cluster_survey.h"
#include "server/store/addresses/dialer.h"

namespace orrery::cli {

/// What one run of `ctl reconcile` is to achieve.
struct ReconcileGoal {
  ReconcileStep step = ReconcileStep::kBefore;
  WantedStores stores;
  ClusterSettings settings;  ///< Only those of the cluster's scope, in their normal spelling.
  ClusterSettings timing;    ///< The values that a store refuses to start with, unless the cluster has the same.
  Duration patience{};       ///< How long it waits without progress.
};

/// Returns whether the name server denies the names of all wanted stores and of the next ones. Suspends.
bool AreAllNamesDenied(Runtime& runtime, joining::Dialer& dialer, const WantedStores& wanted);

/// Looks at a cluster again and again, and carries out the plans of reconcile_plan.h. It prints what it does.
class Reconciler {
 public:
  /// The arguments outlive it.
  Reconciler(Runtime& runtime, joining::Dialer& dialer, const ReconcileGoal& goal)
      : runtime_(runtime), dialer_(dialer), goal_(goal) {}

  /// Fails with kConflict, kWrongTarget or kInvalidArgument if the operator must act, and otherwise with kTimeout,
  /// which says what was awaited. It is safe to interrupt and to repeat. Suspends.
  Status Run();

 private:
  Result<Observation> Observe();
  Status AskStores(ClusterId cluster, const std::vector<StoreAddress>& answering, Observation& seen);
  Status AddShards(const PdOverview& overview, Observation& seen);
  Status CarryOut(const ReconcilePlan& plan);
  Status CheckFits(const Observation& seen);
  Status Found();
  Status SetSettings();
  ClusterFindings Survey();
  std::vector<std::string> WantedAddresses() const;
  Deadline Soon() const;

  Runtime& runtime_;
  joining::Dialer& dialer_;
  const ReconcileGoal& goal_;
  std::optional<joining::ClusterLine> line_;  ///< This and the next exist once a store has answered.
  std::optional<PdClient> pd_;
};

}  // namespace orrery::cli
