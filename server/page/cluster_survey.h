#pragma once

#include <optional>
#include <set>
#include <span>
#include <string>
#include <vector>

#include "api/cluster_api.h"
#include "api/pd/pd_admin_api.h"
#include "server/cluster_heat.h"

namespace orrery {

class PdClient;
class RpcClient;
class Store;
struct Runtime;

/// The state of one store, as PD last described it and as the store itself has answered.
struct StoreFindings {
  StoreOverview overview;  ///< Its state is empty if no placement driver has described it.
  Status reached = {};
  std::optional<clusterpb::ProcessInfo> process = {};  ///< A store of release 0.1.0 sends none.

  /// Null unless it has described its links and replicas, which 0.2.0 and earlier do not.
  const clusterpb::Activity* activity() const {
    return process && process->has_fitness() ? &process->activity() : nullptr;
  }
};

/// A store that a cluster file lists only for data. The cluster does not know it until it registers.
struct ListedStore {
  StoreId id;
  bool is_further_shard = false;
};

/// The result of a ClusterSurvey: the state of a cluster as one process sees it.
struct ClusterFindings {
  ClusterId cluster;  ///< This and the next are invalid in a client.
  StoreId self;
  bool has_pd = false;
  /// Not ok: `pd_leader` and `operators` are empty, or `regions` and the stores' overviews are of an earlier survey.
  Status pd_reached;
  StoreId pd_leader;
  uint32_t replicas = 0;              ///< That a region should have; 0 without a placement driver.
  std::vector<StoreFindings> stores;  ///< By id, without removed ones.
  Duration asked_for{};               ///< The stores answered within this time.
  std::vector<OperatorOverview> operators;
  ClusterHeat heat;                     ///< Of the stores that were reached.
  std::vector<RegionOverview> regions;  ///< By key.
  std::optional<Instant> regions_at;    ///< When they were asked for; nullopt if they never came.
  std::set<StoreId> removed;            ///< Stores that have left the cluster for good.
  std::optional<GcOverview> gc;         ///< Nullopt if the placement driver did not say.
  std::optional<ServiceOverview>
      follower;                          ///< The hold of the newest `backup follow`, if the placement driver has one.
  std::vector<std::string> gc_blockers;  ///< As TxnDriverMethod::kGcBlockers. They may quote keys.
  KeyspaceDeletions keyspaces;           ///< The unfinished deletions, if the placement driver said.
  std::vector<ListedStore> listed;       ///< Left to a caller that has the cluster file.

  /// Null if it was not asked.
  const StoreFindings* Find(StoreId store) const;
  /// Whether the placement driver has answered, and the store is none of its own: it never registered, or was removed.
  bool IsUnknownToPd(StoreId store) const;
  /// Returns a store that answers, but runs a release that does not describe its replicas; invalid if there is none.
  StoreId StoreWithoutActivity() const;
  /// Invalid if no known region has the key.
  RegionId RegionOf(ByteView row_key) const;
};

/// Collects the state of a cluster from PD and all stores, with the requests that `ctl` uses. Without PD, this store's
/// replica describes the one region. It has no background task, so it costs nothing between calls.
class ClusterSurvey {
 public:
  static constexpr Duration kPatience = seconds(2);

  /// The dependencies, which must outlive the survey.
  struct Parts {
    Runtime& runtime;
    const Store* store;  ///< Null in a client.
    RpcClient& rpc;
    PdClient* pd = nullptr;  ///< Null in a cluster without a placement driver.
    /// For each step: operators, regions, garbage collection, keyspaces, stores, and voters that only the stores have
    /// named.
    Duration patience = kPatience;
  };

  /// Listing the regions occupies the placement driver's loop, so it waits so long for each before it asks again.
  static constexpr Duration kRestPerRegion = milliseconds(1);

  explicit ClusterSurvey(const Parts& parts);

  /// Renews the findings; failures become part of them. Suspends. One call at a time.
  void Run();
  /// During Run its parts may be of different surveys.
  const ClusterFindings& findings() const { return findings_; }

 private:
  Status AskPd();
  void QueryGarbageCollection();
  void QueryKeyspaceDeletions();
  void ReadOwnReplica();
  std::vector<StoreFindings> KnownStores() const;
  void QueryStores();
  void Ask(std::span<StoreFindings> stores, ClusterHeat& heat);
  Deadline RequestDeadline() const;

  Parts parts_;
  ClusterFindings findings_;
  std::vector<StoreOverview> stores_;  ///< Of the same moment as the regions.
  Instant regions_due_ = Instant::Min();
  Status regions_listed_;
};

}  // namespace orrery
