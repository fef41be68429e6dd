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

/// A store's part in change feeds (api/proto/feedpb.proto; the rules are those of raft/models/feed.cc). Consumers pull,
/// so it keeps nothing for any of them. Owned by the node; what it is given outlives it.
class FeedService {
 public:
  struct Parts {
    Runtime& runtime;
    Store& store;
    txn::Leaders& leaders;
    RpcClient& rpc;
    PdClient& pd;
    std::vector<StoreId> drivers;  ///< Whose processes hold the placement driver.
    RequestObserver* observer;     ///< May be null.
    const VersionGate& gate;
  };

  explicit FeedService(Parts parts);
  ~FeedService();
  FeedService(const FeedService&) = delete;
  FeedService& operator=(const FeedService&) = delete;

  void RegisterAt(RpcServer& server);
  void WriteMetrics(MetricsText& text) const;
  /// Those in work. They wait for other stores' answers about terms, which are requests too.
  size_t requests() const { return requests_.count(); }

 private:
  class Pull;

  void Changes(const CallContext& call, const feedpb::ChangesRequest& request, Reply<feedpb::ChangesResponse> reply);
  /// A recent timestamp from Leaders::TakeTimestamp, which is at least `wanted` if that has been issued. May suspend.
  Result<Timestamp> TakeTimestamp(Timestamp wanted, Deadline deadline);
  /// Frees the indexes that nobody asks for, until none is left. Suspends.
  void SweepIndexes();

  Parts parts_;
  std::shared_ptr<txn::ChangeBudget> index_budget_;
  ReadBudget read_budget_;
  std::unique_ptr<QuietConfirmation> confirmation_;
  std::unique_ptr<LockPusher> pusher_;  ///< Null until the first question.
  uint64_t served_ = 0;                 ///< Names fibers.
  Timestamp taken_;                     ///< The latest one.
  Instant taken_at_ = Instant::Min();
  bool is_quiet_followed_ = false;  ///< A feed has asked for the changed regions since the last sweep.
  uint64_t questions_ = 0;
  uint64_t changes_ = 0;
  uint64_t scans_ = 0;
  Task sweeper_;
  TaskGroup requests_;
};

}  // namespace orrery
