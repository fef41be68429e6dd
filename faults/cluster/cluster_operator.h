#pragma once

#include <functional>
#include <set>
#include <utility>
#include <vector>

#include "faults/cluster/client_host.h"
#include "faults/cluster/cluster_shape.h"
#include "faults/invariants/membership_law.h"
#include "sim/world.h"
#include "workloads/workload.h"

namespace orrery::faults {

class SimCluster;

/// The operator of a simulated cluster, with a client process of its own. It founds the cluster, changes its members,
/// and compares its replicas. It does one thing at a time, in the order in which it was asked.
class ClusterOperator {
 public:
  using Job = std::function<void(ClientHost&)>;
  /// Its client is patient: unlike those of the workloads, it gives a store the time that a large scan takes.
  static constexpr Duration kAttempt = milliseconds(1000);

  /// Gives the site's operator node its factory, and does not boot it. `cluster` outlives the operator.
  explicit ClusterOperator(SimCluster& cluster);

  /// Begins what `ctl init` does; initialised() tells when it is done.
  void Initialise();
  bool initialised() const { return initialised_; }
  /// One attempt at the first step of that with a cluster file: tells the founders who they are. From then on they boot
  /// as existing stores. Suspends. Errors as of AdminClient::Initialise.
  Status Found(AdminClient& admin, Deadline deadline);
  /// The founders, or without a placement driver the present members of the only region.
  const std::set<StoreId>& members() const { return members_; }

  /// Replacements are repeated until they have succeeded.
  void AskToReplace(StoreId old_store, StoreId new_store);
  /// Removes a member and, once it is gone, adds it again under the life it had. One that is held down is booted once
  /// it was removed, and hears of it last.
  void AskToReadd(StoreId store);
  /// These two are tried once, and left out if the operator has much to do.
  void AskToTransfer(StoreId to);
  void AskToCompact(StoreId store);
  /// Compares the replicas' contents; `done` gets the verdict (kUndecided: they could not be compared within
  /// `patience`). First calls Invariant::AtEnd. Between events only.
  void CompareReplicas(Duration patience, std::function<void(LawReport)> done);
  /// Runs `body` in a fiber of the operator's process at once, beside its other work.
  void Spawn(FiberName name, Job body);

  bool idle() const { return jobs_.empty() && !is_busy_; }

 private:
  using Checksums = std::vector<std::pair<StoreId, ChecksumResponse>>;

  void Enqueue(Job job);
  // The functions with a host suspend.
  void RunJobs(ClientHost& host);
  bool RunInitialisation(ClientHost& host);
  Status FoundByJoining(ClientHost& host, Deadline deadline);
  /// Raises the version as `ctl init` of an earlier release did.
  Status RaiseVersion(ClientHost& host, uint32_t version, Deadline deadline);
  /// False unless every store has them by `deadline`.
  bool CreateUsers(ClientHost& host, Deadline deadline);
  void ReplaceUntilDone(ClientHost& host, StoreId old_store, StoreId new_store);
  void ReaddUntilDone(ClientHost& host, StoreId store);
  /// How often the members other than this one were booted.
  uint64_t BootsWithout(StoreId store) const;
  /// Whether the members are still those that the last change left.
  void CheckMembersStand(const MembersResponse& now);
  /// Boots a store that was held down. Called from within a turn.
  void Release(StoreId store);
  /// Of all members, for one region.
  Result<Checksums> AskChecksums(ClientHost& host, RegionId region);
  /// Every region's replicas. `settled`: whether they could be compared.
  LawReport CompareOnce(ClientHost& host, bool* settled);
  LawReport CompareRegion(ClientHost& host, RegionId region, bool* settled);

  SimCluster& cluster_;
  sim::World& world_;
  const ClusterShape& shape_;
  ClientHost* host_ = nullptr;
  std::set<StoreId> members_;
  MembershipLaw membership_law_;
  std::vector<Job> jobs_;
  bool is_busy_ = false;
  bool initialised_ = false;
};

}  // namespace orrery::faults
