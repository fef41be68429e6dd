#pragma once

#include <span>
#include <string>
#include <utility>

#include "runtime/runtime.h"
#include "workloads/admin/cluster_observer.h"
#include "workloads/boundaries.h"
#include "workloads/txn/abort_audit.h"
#include "workloads/workload.h"

namespace orrery {

/// The base class of the workloads that compare administrative answers with a ClusterObserver, as the answers arrive.
/// An operation's `detail` is the seed of all its choices. An operation without an answer counts as failed, because no
/// invariant depends on whether it took effect.
class AdminWorkload : public Workload {
 public:
  /// `invariant` is the name under which violations are reported.
  AdminWorkload(WorkloadOptions options, std::string invariant)
      : options_(std::move(options)), invariant_(std::move(invariant)) {}

  bool needs_placement() const final { return true; }
  bool needs_simulator() const final { return true; }
  void Run(WorkloadClient& client, const Operation& operation) final;
  Status Finish(WorkloadClient& client, Deadline deadline) final;
  LawReport JudgeOperations() final;

 protected:
  /// The context of one operation in progress.
  struct Step {
    WorkloadClient& client;
    const ClusterObserver& cluster;
    Operation operation;
    Random draw;
    Deadline deadline;

    Boundaries boundaries() { return Boundaries(draw, &client.runtime.probes); }
  };

  /// Suspends. kCorruption reports a violation; any other status is counted as WorkloadClient::OutcomeOf says.
  virtual Status Perform(Step& step) = 0;
  /// The same for the final state, once the faults are healed. Has no gateway.
  virtual Status CheckFinalState(Step& step) = 0;

  /// Reports a violation of another invariant than the workload's usual one.
  void Break(std::string invariant, std::string words, std::string kind = "");
  /// A kind is as likely as it is frequent in `mix`.
  Operation DrawFrom(std::span<const OperationKind> mix, Random& random) const;
  const WorkloadOptions& options() const { return options_; }
  /// For the transactions of the workload.
  AbortAudit& audit() { return audit_; }

 private:
  void Record(const Status& status, std::string_view kind);

  WorkloadOptions options_;
  std::string invariant_;
  LawReport report_;
  AbortAudit audit_;
};

/// Any of the data regions; one without members if there is none yet.
Region DrawRegion(const ClusterObserver& cluster, Random& draw);

/// Ok if `holds`, else kCorruption with `violation` as its message.
Status Require(bool holds, const std::string& violation);

}  // namespace orrery
