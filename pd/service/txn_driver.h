#pragma once

#include <map>

#include "api/txn_driver_api.h"
#include "pd/resolved_marks.h"
#include "pd/service/pd_leader.h"
#include "pd/service/safe_point_notice.h"
#include "runtime/rpc/rpc_server.h"
#include "txn/wait_graph.h"

namespace orrery {

class MetricsText;
class Store;

/// The placement driver's part in transactions: knows who waits for whom in the whole cluster, and when old versions
/// may go. What it has heard is kept in memory: who leads next hears it anew. One in each process that holds the
/// placement driver; those that do not lead say who does. Owned by the node; what it is given outlives it.
class TxnDriver {
 public:
  struct Parts {
    Runtime& runtime;
    PdLeader& leader;
    Store& store;
    /// How long old versions are kept, at least, unless the cluster has decided that. It may change.
    const Duration& retention;
    /// Whether transactional TiKV clients can connect. They poll the safe point, and expect none in a new cluster.
    bool tikv_clients = false;
  };

  explicit TxnDriver(const Parts& parts);

  void RegisterAt(RpcServer& server);
  /// Writes nothing unless this process leads. Does not suspend.
  void WriteMetrics(MetricsText& text);

 private:
  struct StoreBlockers {
    Instant received;
    std::vector<std::string> sentences;
  };

  /// kNotLeader. What another leadership has heard is forgotten.
  Status Begin();
  Result<WaitCircle> HearWait(const WaitReport& report);
  Result<GarbageOrders> HearGarbage(const GarbageReport& report);
  /// Requires: this process leads.
  const PdState& State() const;
  Duration Retention() const;
  /// Where the retention alone would put the safe point, in milliseconds since 1970.
  uint64_t RetainedSinceMs() const;
  /// The service that keeps the safe point from there, or null. Valid until the next suspension.
  const ServiceSafePoint* HoldingService() const;
  /// Why versions behind the safe point are not being removed; empty if they are.
  std::vector<std::string> Blockers() const;
  void LogBlockers();
  void RaiseSafePoint(bool tikv_clients);

  Parts parts_;
  Instant started_;
  Term term_;
  txn::WaitGraph waits_;
  ResolvedMarks resolved_;
  Timestamp removable_;
  SafePointNotice notice_;
  Instant progressed_;  ///< When removable_ last rose, or had nothing to wait for.
  std::map<NodeId, StoreBlockers> store_blockers_;
  std::vector<std::string> logged_blockers_;
  std::string logged_service_;
  bool raising_ = false;
};

}  // namespace orrery
