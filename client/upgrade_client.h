#pragma once

#include <string>
#include <vector>

#include "api/cluster_version.h"
#include "client/admin_client.h"
#include "client/pd_client.h"

namespace orrery {

/// The upgrade state of one process of the cluster.
struct UpgradeProcess {
  StoreId store;
  Status answer;  ///< Ok, or why the process did not answer. After an error the other fields have their defaults.
  Incarnation incarnation;  ///< Invalid if the process runs release 0.1.0.
  std::string software;
  uint32_t version_max = 0;       ///< The highest cluster version that its program supports.
  uint32_t prepared_version = 0;  ///< Programs that do not support this cluster version cannot open its directory.
};

/// The cluster version, and the upgrade state of every process.
struct UpgradeStatus {
  uint32_t version = kFirstClusterVersion;
  /// The registered stores and PD's members, sorted by store id. Without PD, the members of the only region.
  std::vector<UpgradeProcess> processes;

  /// Ok if every process answered and supports kClusterVersion. Otherwise kUnavailable or kVersionMismatch names one.
  Status CheckReady() const;
  /// Returns whether the previous release can still run: the cluster version is below kClusterVersion, and no process
  /// that answered has prepared its directory for kClusterVersion.
  bool MayRollBack() const;
};

/// Shows and raises the cluster version (docs/operate/upgrades.md). All functions suspend.
class UpgradeClient {
 public:
  /// `pd` is null in a cluster without PD. All three arguments must outlive this object.
  UpgradeClient(Runtime& runtime, AdminClient& admin, PdClient* pd) : runtime_(runtime), admin_(admin), pd_(pd) {}

  /// Reads the cluster version linearizably, and inspects every process. Fails only if no leader answers; a process
  /// that does not answer delays it by a second.
  Result<UpgradeStatus> Show(Deadline deadline);
  /// Raises the cluster version to kClusterVersion, and is safe to repeat. After an error of CheckReady a rollback is
  /// still possible. After kUnknownOutcome some directories may already refuse older programs.
  Status Finalize(Deadline deadline);

 private:
  Result<MembersResponse> Members(Deadline deadline);
  Status Commit(const UpgradeStatus& status, Deadline deadline);

  Runtime& runtime_;
  AdminClient& admin_;
  PdClient* pd_;
};

}  // namespace orrery
