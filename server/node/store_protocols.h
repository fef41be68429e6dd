#pragma once

#include <optional>

#include "runtime/base/request_stats.h"
#include "server/health/catch_up_watch.h"
#include "server/health/health_monitor.h"
#include "server/node_metrics.h"
#include "server/page/cluster_page.h"
#include "server/page/process_history.h"
#include "server/readiness.h"
#include "server/redis/cluster/relay.h"
#include "server/redis/cluster/roster.h"
#include "server/redis/session/service.h"
#include "server/redis/store_leaders.h"
#include "server/status_pages.h"
#include "server/tikv/tikv_doors.h"

namespace orrery {

class StoreData;
class StoreServices;

/// The last of a store's three layers: the status pages, and TiKV's and Redis' protocols. Owned by the node.
class StoreProtocols {
 public:
  /// The arguments outlive it; the status pages show `stopping`. Does not suspend.
  StoreProtocols(StoreServices& services, const bool& stopping);
  StoreProtocols(const StoreProtocols&) = delete;
  StoreProtocols& operator=(const StoreProtocols&) = delete;

  /// Listens at the configured client addresses. Errors of StreamTransport::Listen; kInvalidArgument: Redis is
  /// configured in a cluster without a placement driver. Called once. Does not suspend.
  Status Open();
  /// Answers a request to the status address, if access control permits it. May suspend, as StatusPages says.
  HttpResponse Answer(const HttpRequest& request);
  /// Lets the requests in progress finish, those of the native protocol included. False: some of the latter were not
  /// answered before `deadline`. Requires: StoreServices::Stop has returned. Suspends.
  bool Drain(Deadline deadline);

 private:
  ClusterSurvey::Parts SurveyParts();
  Status ServeTikvClients();
  Status ServeRedisClients();

  StoreServices& services_;
  StoreData& data_;
  Runtime& runtime_;
  const StoreConfig& config_;
  RequestStats grpc_requests_;
  RequestStats redis_requests_;
  const NodeParts node_parts_;
  Readiness readiness_;
  CatchUpWatch catch_up_;
  ClusterPage cluster_page_;
  StatusPages pages_;
  std::optional<ProcessHistory> history_;  ///< Unless it imitates release 0.1.0.
  // Only if their addresses are configured.
  std::optional<HealthMonitor> health_;
  std::optional<TikvDoors> tikv_;
  std::optional<StoreLeaders> redis_leaders_;
  std::optional<RedisService> redis_;
  std::optional<RedisRoster> redis_roster_;
  std::optional<RedisRelay> redis_relay_;
};

}  // namespace orrery
