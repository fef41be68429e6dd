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

/// The name of the file that holds a store's users and roles, an accesspb.Snapshot (server/store/message_file.h).
inline constexpr char kAccessFile[] = "ACCESS";

/// A store's copy of the users and roles. It follows PD and keeps the copy on disk, so that a store that restarts while
/// PD is unreachable still enforces the policy, including revocations. Owned by the node.
class PolicyKeeper {
 public:
  /// `enforces` is true if the store runs with auth.required. Otherwise the copy is updated only on request.
  PolicyKeeper(Runtime& runtime, ClusterId cluster, bool enforces)
      : runtime_(runtime), cluster_(cluster), enforces_(enforces) {}

  /// Reads the copy from disk. A file that is damaged or belongs to another cluster is logged and ignored. Suspends.
  void Load();
  /// Serves AccessMethod::kSync. `pd` outlives the server. Does not suspend.
  void RegisterAt(RpcServer& server, PdClient& pd);
  /// Starts a task that polls `pd` for changes. Does not suspend. Destroy the task before `pd`.
  [[nodiscard]] Task Follow(PdClient& pd);

  /// The current users and roles; null until the store has a copy. The pointer is valid until the next suspension.
  const UserDirectory* users() const { return users_.get(); }

 private:
  /// Fetches the policy from PD. On success the copy is durable and at least as new as PD's answer. Ends the process if
  /// the file cannot be written.
  Status Refresh(PdClient& pd, Deadline deadline);
  Status Persist();

  Runtime& runtime_;
  ClusterId cluster_;
  bool enforces_;
  std::unique_ptr<UserDirectory> users_;
  /// True if `users_` is synced to disk. It is false after Load, because the last run may have failed to sync the file.
  bool durable_ = false;
  Mutex writing_;
};

}  // namespace orrery
