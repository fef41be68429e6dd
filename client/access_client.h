#pragma once

#include <vector>

#include "api/proto/accesspb.pb.h"
#include "client/pd_client.h"

namespace orrery {

/// Reads and changes a cluster's users and roles (docs/operate/security.md). Where access control is on, the caller
/// must be a cluster administrator. All functions suspend, and have the errors of PdClient and AccessDenied
/// (api/access/access_denied.h).
class AccessClient {
 public:
  /// Which stores have a revision on their disks.
  struct Spread {
    std::vector<StoreId> unreached;      ///< They apply older rights until they reach the placement driver.
    std::vector<StoreId> not_enforcing;  ///< They have it, but run without auth.required.
  };

  /// The references outlive the client.
  AccessClient(Runtime& runtime, RpcClient& rpc, PdClient& pd) : runtime_(runtime), rpc_(rpc), pd_(pd) {}

  /// Linearizable. Includes the password hashes.
  Result<accesspb::Policy> Read(Deadline deadline);
  /// Applies the change at most once, and returns a revision that includes it. Stores follow within about a second; see
  /// Sync. kInvalidArgument, kNotFound, kAlreadyExists and kTooLarge name what is wrong with it; kVersionMismatch: the
  /// cluster has version 1.
  Result<uint64_t> Change(const accesspb::Change& change, Deadline deadline);
  /// Every store and member of the placement driver that has not been removed, by id.
  Result<std::vector<StoreId>> Processes(Deadline deadline);
  /// Has each of `stores` fetch and persist `revision`. Waits for those that do not answer until `deadline`.
  Spread Sync(uint64_t revision, const std::vector<StoreId>& stores, Deadline deadline);

  /// All users with their password hashes, roles and grants, as an opaque versioned blob; empty if there are none.
  Result<Bytes> Export(Deadline deadline);
  /// Adds the users and roles of such a blob, replacing those of the same names, all or none. Idempotent. Its grants
  /// may name keyspaces that are created later. kCorruption: the blob is damaged. Other errors as of Change.
  Status Import(ByteView exported, Deadline deadline);

 private:
  Runtime& runtime_;
  RpcClient& rpc_;
  PdClient& pd_;
};

}  // namespace orrery
