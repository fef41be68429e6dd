#pragma once

#include <string_view>

#include "api/cluster_version.h"
#include "raft/region/change_members.h"
#include "runtime/fiber/mutex.h"

namespace orrery {

class RpcClient;
class StoreDirectory;
struct Runtime;

/// Carries out one process's part in raising the cluster version. Once the process is prepared for a version, its
/// directory refuses older programs, and it adds only members that are prepared as well. Owned by the node.
class VersionGate {
 public:
  /// The arguments must outlive this object, and `directory` must be open.
  VersionGate(Runtime& runtime, StoreDirectory& directory, Store& store, RpcClient& rpc)
      : runtime_(runtime), directory_(directory), store_(store), rpc_(rpc) {}

  Incarnation incarnation() const;
  /// The highest cluster version for which this store is durably prepared.
  uint32_t prepared_version() const;
  /// Returns true if the cluster's version cannot be above the prepared one. A store on an empty disk is prepared only
  /// when it registers or gets a replica.
  bool knows_version() const;
  void NoteRegistered() { is_registered_ = true; }
  /// Returns Ok if the store is prepared for `feature`. Otherwise returns kVersionMismatch, which names `action`, or
  /// kNotMember while the store does not know the cluster's version. Does not suspend.
  Status Require(Feature feature, std::string_view action) const;

  /// Durably prepares the store for `version`, unless it is prepared for that or a later one. Returns kVersionMismatch
  /// if this program does not support it, kBusy while a membership change is in progress, or an error of the disk.
  /// Suspends.
  Status Prepare(uint32_t version);

  /// Prepares the joining stores for this store's version, and then calls orrery::ChangeMembers. Returns
  /// kVersionMismatch if one of them runs an older program, and kUnavailable if one does not answer; the members are
  /// then unchanged. Suspends.
  Status ChangeMembers(RegionId region, const MembershipWish& wish, Deadline deadline);

 private:
  Runtime& runtime_;
  StoreDirectory& directory_;
  Store& store_;
  RpcClient& rpc_;
  Mutex preparing_;
  size_t changes_ = 0;  ///< The number of membership changes in progress.
  bool is_registered_ = false;
};

}  // namespace orrery
