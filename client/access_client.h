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
  /// The result of Sync: the stores that do not enforce the revision yet.
  struct Spread {
    std::vector<StoreId> unreached;      ///< Stores that did not answer. They apply older rights until they reach PD.
    std::vector<StoreId> not_enforcing;  ///< Stores that have the revision, but run without auth.required.
  };

  /// The referenced objects must outlive the client.
  AccessClient(Runtime& runtime, RpcClient& rpc, PdClient& pd) : runtime_(runtime), rpc_(rpc), pd_(pd) {}

  /// Returns all users and roles, with the password hashes. The read is linearizable.
  Result<accesspb::Policy> Read(Deadline deadline);
  /// Applies the change at most once, and returns a revision that includes it. Stores follow within about a second; see
  /// Sync. An invalid change fails with kInvalidArgument, kNotFound, kAlreadyExists or kTooLarge, and any change fails
  /// with kVersionMismatch at cluster version 1.
  Result<uint64_t> Change(const accesspb::Change& change, Deadline deadline);
  /// Returns the sorted ids of all stores that have not been removed, and of all members of PD.
  Result<std::vector<StoreId>> Processes(Deadline deadline);
  /// Makes each of `stores` fetch and persist `revision`. Stores that do not answer are retried until `deadline`.
  Spread Sync(uint64_t revision, const std::vector<StoreId>& stores, Deadline deadline);

  /// Returns all users, password hashes, roles and grants as an opaque versioned blob; empty if there are none.
  Result<Bytes> Export(Deadline deadline);
  /// Atomically adds the users and roles of a blob from Export, replacing those of the same names. It is idempotent,
  /// and grants may name keyspaces that are created later. It has Change's errors, and kCorruption for a damaged blob.
  Status Import(ByteView exported, Deadline deadline);

 private:
  Runtime& runtime_;
  RpcClient& rpc_;
  PdClient& pd_;
};

}  // namespace orrery
