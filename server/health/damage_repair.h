#pragma once

#include <functional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "runtime/base/function_ref.h"
#include "runtime/fiber/task.h"
#include "server/page/cluster_survey.h"
#include "server/store_config.h"

namespace orrery {

class LinkTable;
class RpcTransport;
class SpaceWatch;
class StoreDirectory;

enum class Dispensable : uint8_t {
  kNo,
  kAfterMaintenance,  ///< Only while a store that is in maintenance keeps running.
  kYes,
};

/// Returns true if `rule` holds in two surveys of the cluster. One is not enough, because a leader that moves during a
/// survey can be counted twice and hide a leaderless region. It pauses after each survey, unless it returns true.
/// Suspends.
bool HoldsTwice(const ClusterSurvey::Parts& parts, FunctionRef<bool(const ClusterFindings&)> rule);

/// For StoreDirectoryOptions::may_quarantine: whether the cluster does without this store's replicas. The store must
/// not be serving, so that of two stores which ask at once, at least one finds the other missing. For the same reason,
/// either this store sees that another one is in maintenance, or `ctl store can-stop` finds this one missing. Suspends,
/// for seconds.
Dispensable AskIfDispensable(Runtime& runtime, const StoreConfig& config, RpcTransport& transport);

/// Ends the reason with which DamageRepair stops a store.
inline constexpr std::string_view kRestartsToRebuild = "; the next start rebuilds the store";

/// Restarts a store that is serving with damaged data, once the cluster can do without it. It also removes the
/// quarantined data of earlier incarnations once their regions are rebuilt or need the space. Owned by the node.
/// Nothing here suspends.
class DamageRepair {
 public:
  /// The dependencies, which must outlive this object.
  struct Parts {
    Runtime& runtime;
    const StoreConfig& config;
    StoreDirectory& directory;
    const Store& store;
    const LinkTable& links;
    SpaceWatch& space;
    RpcClient& rpc;
    PdClient* pd;  ///< Null in a cluster without a placement driver, where nothing is repaired.
    /// Stops the store gracefully, and ends the process with this reason. Must not suspend.
    std::function<void(const Status&)> stop;
  };

  explicit DamageRepair(Parts parts);

  /// Fills in the damage and the quarantines.
  void Describe(clusterpb::Activity& activity) const;

 private:
  void Run();
  bool MayRestart();
  void FollowRebuild();
  void SetRefilling(bool refilling);
  bool Holds(FunctionRef<bool(const ClusterFindings&)> rule);
  void RemoveQuarantines();
  bool rebuilds() const { return parts_.pd != nullptr && parts_.config.RebuildsIfDamaged(); }

  const Parts parts_;
  std::vector<std::string> quarantines_;
  std::set<std::string> kept_;  ///< Those that only an operator removes.
  bool is_postponed_ = false;   ///< As Activity.rebuild_postponed.
  bool is_restarting_ = false;
  Task loop_;
};

}  // namespace orrery
