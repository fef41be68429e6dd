#pragma once

#include <memory>
#include <vector>

#include "api/service.h"
#include "api/timestamp.h"
#include "runtime/base/ids.h"
#include "runtime/base/status.h"
#include "runtime/base/time.h"
#include "runtime/fiber/task.h"
#include "runtime/fiber/task_group.h"
#include "server/store/raw/read_budget.h"

namespace feedpb {
class ChangesRequest;
class ChangesResponse;
}  // namespace feedpb

namespace orrery {

class BacklogIndex;
class LockPusher;
class MetricsText;
class PdClient;
class QuietConfirmation;
class RequestObserver;
class RpcClient;
class RpcServer;
class Store;
class VersionGate;
struct Runtime;
namespace txn {
class Leaders;
struct ChangeBudget;
}  // namespace txn

/// Serves change feeds from one store (api/proto/feedpb.proto), by the rules of the model in raft/models/feed.cc.
/// Consumers pull, so it keeps no state for any one of them. Owned by the node; its dependencies must outlive it.
class FeedService {
 public:
  struct Parts {
    Runtime& runtime;
    Store& store;
    txn::Leaders& leaders;
    RpcClient& rpc;
    PdClient& pd;
    std::vector<StoreId> drivers;  ///< The stores that run PD.
    RequestObserver* observer;     ///< Observes the requests; may be null.
    const VersionGate& gate;
  };

  explicit FeedService(Parts parts);
  ~FeedService();
  FeedService(const FeedService&) = delete;
  FeedService& operator=(const FeedService&) = delete;

  void RegisterAt(RpcServer& server);
  void WriteMetrics(MetricsText& text) const;
  /// The number of feed requests in progress. They may wait for other stores to answer StoreMethod::kConfirmTerms.
  size_t requests() const { return requests_.count(); }

 private:
  class Pull;

  void Changes(const CallContext& call, const feedpb::ChangesRequest& request, Reply<feedpb::ChangesResponse> reply);
  /// Returns a recent timestamp from Leaders::TakeTimestamp. It is at least `wanted` if PD has issued that. May
  /// suspend.
  Result<Timestamp> TakeTimestamp(Timestamp wanted, Deadline deadline);
  /// Periodically frees the change indexes that no feed uses, and returns when none is left. Suspends.
  void SweepIndexes();

  Parts parts_;
  std::shared_ptr<txn::ChangeBudget> index_budget_;
  std::unique_ptr<BacklogIndex> backlogs_;
  ReadBudget read_budget_;
  std::unique_ptr<QuietConfirmation> confirmation_;
  std::unique_ptr<LockPusher> pusher_;  ///< Null until the first feed request.
  uint64_t served_ = 0;                 ///< Counts requests, to give their fibers distinct names.
  Timestamp taken_;                     ///< The latest timestamp that TakeTimestamp fetched.
  Instant taken_at_ = Instant::Min();
  bool is_quiet_followed_ = false;  ///< True if a feed has requested the changed regions since the last sweep.
  uint64_t questions_ = 0;
  uint64_t changes_ = 0;
  uint64_t scans_ = 0;
  Task sweeper_;
  TaskGroup requests_;
};

}  // namespace orrery
