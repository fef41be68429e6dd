#pragma once

#include <string_view>

#include "api/cluster_version.h"
#include "raft/region/change_members.h"
#include "runtime/fiber/mutex.h"

namespace orrery {

class RpcClient;
class StoreDirectory;
struct Runtime;

/// A process's part in raising the cluster version. Once prepared for a version, its directory refuses older programs,
/// and it makes only such processes members that are prepared as well. Owned by the node.
class VersionGate {
 public:
  /// The references outlive it. `directory` is open.
  VersionGate(Runtime& runtime, StoreDirectory& directory, Store& store, RpcClient& rpc)
      : runtime_(runtime), directory_(directory), store_(store), rpc_(rpc) {}

  Incarnation incarnation() const;
  /// Durable.
  uint32_t prepared_version() const;
  /// Whether the cluster's version cannot be above the prepared one. A store on an empty disk is prepared only when it
  /// registers or gets a replica.
  bool knows_version() const;
  void NoteRegistered() { is_registered_ = true; }
  /// Ok if the store is prepared for `feature`. Else kVersionMismatch, which names `action`, or kNotMember while the
  /// store does not know the cluster's version. Does not suspend.
  Status Require(Feature feature, std::string_view action) const;

  /// Ok once `version`, or a later one, is durable. kVersionMismatch: this program does not support it. kBusy while a
  /// change of members that began earlier is under way. Errors of the disk. Suspends.
  Status Prepare(uint32_t version);

  /// As orrery::ChangeMembers, after preparing those that join. kVersionMismatch names one that runs an older program;
  /// kUnavailable, one that does not answer. Both change nothing. Suspends.
  Status ChangeMembers(RegionId region, const MembershipWish& wish, Deadline deadline);

 private:
  Runtime& runtime_;
  StoreDirectory& directory_;
  Store& store_;
  RpcClient& rpc_;
  Mutex preparing_;
  size_t changes_ = 0;  ///< Of members, under way.
  bool is_registered_ = false;
};

}  // namespace orrery
