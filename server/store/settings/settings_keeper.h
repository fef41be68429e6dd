#pragma once

#include <functional>
#include <set>
#include <string>
#include <vector>

#include "api/pd/shared_settings.h"
#include "api/region.h"
#include "runtime/fiber/mutex.h"
#include "runtime/fiber/task.h"
#include "runtime/rpc/rpc_types.h"
#include "server/store_config.h"

namespace orrery {

class PdClient;
class VersionGate;
struct Runtime;

/// The name of the file with the cluster's settings, a clusterpb.SettingsFile (server/store/message_file.h).
inline constexpr char kSettingsFile[] = "SETTINGS";

/// Has PD judge this process's settings, and makes the process follow the cluster's
/// (docs/internals/decisions/0027-cluster-settings.md). It keeps a copy on disk for a start without PD. If the process
/// cannot meet a requirement, it ends it with kWrongTarget. Owned by the node. Only Load and AwaitAdmission suspend.
class SettingsKeeper {
 public:
  /// Whether the process may serve. A process without a placement driver is always admitted.
  enum class Standing : uint8_t {
    kAdmitted,
    kNew,       ///< It has no replica. It must neither get one nor pass clients' requests on until PD has admitted it.
    kWeakened,  ///< It lacks a protection that it had before. It must not serve clients until PD has admitted it.
  };

  /// The arguments must outlive this object, which changes the fields of `config` that have the cluster's scope.
  SettingsKeeper(Runtime& runtime, StoreConfig& config);

  /// Reads the copy and applies it. A file that is damaged, or of another cluster, is logged and ignored. Call it only
  /// in a cluster with PD.
  void Load(uint32_t prepared_version, bool has_replicas);
  /// Starts the task that asks `pd`, at once and then every two seconds. Destroy the task before the arguments.
  [[nodiscard]] Task Follow(PdClient& pd, const VersionGate& gate);
  /// Calls `listener` now, and after each change of the configuration. It must stay callable for as long as fibers run.
  void Subscribe(std::function<void()> listener);

  Standing standing() const { return standing_; }
  /// Ok once the process is admitted. Until then, kBusy says what it waits for.
  const Status& admission() const { return admission_; }
  void AwaitAdmission();
  /// Returns Ok if the process may send a request of `method` now, and otherwise admission().
  Status CheckSend(RpcMethod method) const;
  /// Returns Ok if the process may answer a client's request of `method` now, and otherwise admission().
  Status CheckServe(RpcMethod method) const;

  /// What the process's own flags and files say.
  const SettingMap& own() const { return own_; }
  /// What the cluster has decided, as far as this process knows.
  const SettingMap& cluster() const { return cluster_; }

 private:
  /// One exchange with PD.
  void Refresh(PdClient& pd, StoreLife self);
  void Adopt(SettingMap cluster);
  Status Persist();
  void Wait(std::string reason);

  Runtime& runtime_;
  StoreConfig& config_;
  const SettingMap own_;
  const std::set<std::string> unprotected_;  ///< The protections that concern this process, and that it lacks.
  SettingMap cluster_;
  /// The protections that PD knows the process to lack, so that the cluster cannot have come to require them.
  std::set<std::string> excused_;
  Bytes persisted_;  ///< The message in the file; empty if there is none.
  Standing standing_ = Standing::kAdmitted;
  bool started_empty_ = false;  ///< It had no replica.
  Status admission_;
  Condition admitted_{"admission"};
  std::vector<std::function<void()>> listeners_;
};

}  // namespace orrery
