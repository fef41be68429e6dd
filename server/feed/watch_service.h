#pragma once

#include <map>
#include <memory>

#include "api/protocol/grpc/grpc_methods.h"
#include "runtime/base/ids.h"
#include "server/tikv/serve_in_order.h"

namespace orrery {

class AccessControl;
class PdClient;
class RegionCaller;
class RpcClient;
struct Runtime;

/// Serves watchpb.Feed. It runs a ChangeFeed for each call, which fetches changes only while its client reads. Owned by
/// the node; its dependencies must outlive it.
class WatchService {
 public:
  struct Parts {
    Runtime& runtime;
    ClusterId cluster;
    StoreId store;
    RpcClient& rpc;
    PdClient* pd;           ///< Null: there is no placement driver, and every call is refused.
    AccessControl* access;  ///< Null: access control is off.
  };

  explicit WatchService(const Parts& parts);
  ~WatchService();
  WatchService(const WatchService&) = delete;
  WatchService& operator=(const WatchService&) = delete;

  /// It outlives the calls of `methods`. Does not suspend.
  void AddMethods(GrpcMethods& methods);
  /// Tells all clients, and those who come later, to go to another store. Does not suspend.
  void Stop();

 private:
  class Handler;

  /// Of the feeds that hold at least `bytes_min` and whose clients have stopped reading, ends the one that holds most.
  /// False if there is none. Does not suspend.
  bool EndStalledFeed(size_t bytes_min);

  Parts parts_;
  std::unique_ptr<RegionCaller> regions_;  ///< Null until the first call.
  bool is_stopped_ = false;
  size_t held_bytes_ = 0;  ///< Changes that all feeds together have fetched and their clients have not taken.
  std::map<uint64_t, Handler*> feeds_;  ///< Those that are served, by number.
  uint64_t begun_ = 0;
  CallFibers calls_;
};

}  // namespace orrery
