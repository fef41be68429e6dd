#pragma once

#include <memory>

#include "runtime/base/ids.h"
#include "runtime/base/time.h"
#include "runtime/fiber/mutex.h"
#include "runtime/fiber/task.h"
#include "server/store/access/user_directory.h"

namespace orrery {

class PdClient;
class RpcServer;
struct Runtime;

/// The file in a data directory: an accesspb.Snapshot after a format byte, then the CRC-32C of both.
inline constexpr char kAccessFile[] = "ACCESS";

/// A store's copy of the users and roles. It follows the placement driver and keeps the copy on disk, so that a store
/// that restarts while the placement driver is away neither opens up nor forgets a revocation. Owned by the node.
class PolicyKeeper {
 public:
  /// `enforces`: the store runs with auth.required. Without it, the copy is only updated on request.
  PolicyKeeper(Runtime& runtime, ClusterId cluster, bool enforces)
      : runtime_(runtime), cluster_(cluster), enforces_(enforces) {}

  /// Reads the file. One that is damaged or of another cluster is logged and ignored. Suspends.
  void Load();
  /// Serves AccessMethod::kSync. `pd` outlives the server. Does not suspend.
  void RegisterAt(RpcServer& server, PdClient& pd);
  /// Polls `pd` from now on. Does not suspend. Destroy the task before `pd`.
  [[nodiscard]] Task Follow(PdClient& pd);

  /// Null until the store has a copy. Valid until the next suspension.
  const UserDirectory* users() const { return users_.get(); }

 private:
  /// Ok: the copy is durable, and as new as the placement driver's was. Ends the process if it cannot be written.
  Status Refresh(PdClient& pd, Deadline deadline);
  Status Persist();

  Runtime& runtime_;
  ClusterId cluster_;
  bool enforces_;
  std::unique_ptr<UserDirectory> users_;
  bool durable_ = false;  ///< Also false after Load: the last run may have failed to sync the file.
  Mutex writing_;
};

}  // namespace orrery
