#pragma once

#include <vector>

#include "client/kv_client.h"

namespace orrery {

/// Operations on the stores, and on the members of one region. All functions suspend.
class AdminClient {
 public:
  /// `kv` finds the leader; both references outlive this object. `region`: whose members are meant; kPdRegion for those
  /// that hold the placement driver.
  AdminClient(Runtime& runtime, RpcClient& rpc, KvClient& kv, RegionId region = kFirstRegion);

  /// What one store says of itself. kUnavailable or kTimeout if it does not answer.
  Result<IdentifyResponse> Identify(StoreId store, Deadline deadline);
  Result<StatusResponse> GetStatus(StoreId store, Deadline deadline);
  /// Of the first region, or of the one named.
  Result<ChecksumResponse> Checksum(StoreId store, Deadline deadline);
  Result<ChecksumResponse> ChecksumOf(StoreId store, RegionId region, Deadline deadline);

  /// Makes a cluster of new stores, once (docs/internals/decisions/0003). Asks every store for its incarnation until
  /// it answers, then tells each the same member list. Repeating it is harmless. kConflict names the store
  /// that belongs to another cluster or was initialised with another list.
  Status Initialise(ClusterId cluster, const std::vector<Member>& stores, Deadline deadline);

  /// Whether none of `founders` belongs to a cluster yet. kConflict if so although one of `others` holds replicas: a
  /// second placement driver would give out the ids and timestamps of the first again. Waits for the founders until the
  /// deadline, and a second for the others.
  Result<bool> IsNewCluster(const std::vector<Member>& founders, const std::vector<StoreId>& others, Deadline deadline);

  /// Asks all known stores at once who leads, and tells the client's router what the first says that knows, and of
  /// which members it hears: a store that hangs costs nothing. Returns when somebody knew, when all have answered, or
  /// at the deadline.
  void FindLeader(Deadline deadline);
  RpcClient& rpc() { return rpc_; }
  Result<MembersResponse> Members(Deadline deadline);
  /// Adds and removes stores in one change. Incarnations are asked from the added stores. Returns when the
  /// change is in force. It takes effect once at most, however often it is sent: which peer goes is what the first look
  /// at the members says, and none comes back by it. kConflict: somebody else changed the members meanwhile; look, and
  /// ask again if it is still wanted. kUnknownOutcome when the deadline passes first: ask Members.
  Status ChangeMembers(std::vector<Member> add, std::vector<StoreId> remove, Deadline deadline);
  Status TransferLeader(StoreId to, Deadline deadline);
  /// Splits the region that holds `row_key` before that key: the new region `id` gets what is before it. Waits while
  /// the region's members change or an earlier split is not settled: kConflict if that lasts. kInvalidArgument if the
  /// region begins there, or if the id is taken; kUnknownOutcome.
  Status Split(const Bytes& row_key, RegionId id, Deadline deadline);

 private:
  /// Asks until the store answers or the deadline has passed.
  Result<IdentifyResponse> IdentifyUntil(StoreId store, Deadline deadline);
  Result<Bytes> Ask(StoreId store, KvMethod method, const Bytes& request, Deadline deadline);

  Runtime& runtime_;
  RpcClient& rpc_;
  KvClient& kv_;
  RegionId region_;
};

}  // namespace orrery
