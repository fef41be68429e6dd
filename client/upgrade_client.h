#pragma once

#include <string>
#include <vector>

#include "api/cluster_version.h"
#include "client/admin_client.h"
#include "client/pd_client.h"

namespace orrery {

/// One process that an upgrade has to include.
struct UpgradeProcess {
  StoreId store;
  Status answer;            ///< Why it did not answer; the fields below then have their defaults.
  Incarnation incarnation;  ///< Invalid for release 00001bd.
  std::string software;
  uint32_t version_max = 0;       ///< The highest cluster version that its program supports.
  uint32_t prepared_version = 0;  ///< Programs that support less cannot open its directory.
};

struct UpgradeStatus {
  uint32_t version = kFirstClusterVersion;
  /// By store: the registered stores and the placement driver's members, or without one the region's members.
  std::vector<UpgradeProcess> processes;

  /// Ok if every process answered and supports kClusterVersion. Else kVersionMismatch or kUnavailable, naming one.
  Status CheckReady() const;
  /// No process that answered has given up release 00001bd.
  bool MayRollBack() const;
};

/// Shows and raises the cluster version (docs/operate/upgrades.md). All functions suspend.
class UpgradeClient {
 public:
  /// `pd` is null in a cluster without a placement driver. All three outlive this object.
  UpgradeClient(Runtime& runtime, AdminClient& admin, PdClient* pd) : runtime_(runtime), admin_(admin), pd_(pd) {}

  /// The version is linearizable. Fails only if no leader answers; a silent process costs a second.
  Result<UpgradeStatus> Show(Deadline deadline);
  /// Raises the version to kClusterVersion; Ok if it is there already. Safe to repeat. The errors of CheckReady leave
  /// a rollback possible. kUnknownOutcome: it has begun, so some directories may refuse older programs already.
  Status Finalize(Deadline deadline);

 private:
  Result<MembersResponse> Members(Deadline deadline);
  Status Commit(const UpgradeStatus& status, Deadline deadline);

  Runtime& runtime_;
  AdminClient& admin_;
  PdClient* pd_;
};

}  // namespace orrery
