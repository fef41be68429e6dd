#pragma once

#include <optional>

#include "pd/service/txn_driver.h"
#include "runtime/fiber/task.h"
#include "server/store/txn/cluster_waits.h"
#include "server/store/txn/garbage_collector.h"
#include "server/store/txn/lock_settler.h"
#include "server/store/txn/txn_service.h"

namespace orrery {

class Metrics;

/// All that a process does for transactions: the service of its store, garbage collection, and the placement driver's
/// part where it has a replica of that. Owned by the node; what it is given outlives it.
class Transactions {
 public:
  struct Parts {
    Runtime& runtime;
    Store& store;
    txn::Leaders& leaders;
    const KnownTime& time;
    Traffic& traffic;
    RequestControls controls;
    size_t read_bytes_max;  ///< Of gets and scans in progress.
    RpcServer& server;
    RpcClient* rpc;  ///< Null, like the next two, if there is no placement driver.
    PdClient* pd;
    PdLeader* pd_leader;            ///< Null, too, if its replicas are elsewhere.
    std::vector<StoreId> drivers;   ///< Whose processes hold the placement driver.
    const Duration& versions_kept;  ///< It may change.
    VersionCounts& versions;
    std::function<bool()> logs_safe_points;  ///< As in GarbageCollector::Parts, like the next.
    std::function<bool()> lacks_space;
    bool tikv_clients = false;   ///< Whether this process offers the placement driver to transactional TiKV clients.
    Metrics* metrics = nullptr;  ///< Gets the metrics of garbage collection. May be null.
    const AccessControl* access = nullptr;    ///< Null: access control is off.
    std::function<bool()> serves_feeds = {};  ///< As in TxnService::Parts.
  };

  explicit Transactions(const Parts& parts);

  /// For further doors.
  TxnService& service() { return *service_; }

 private:
  std::optional<ClusterWaits> waits_;
  std::optional<LockSettler> settler_;
  std::optional<TxnService> service_;
  std::optional<TxnDriver> driver_;
  std::optional<GarbageCollector> garbage_;
  Task learning_reads_;
  Task learning_safe_points_;
};

}  // namespace orrery
