#pragma once

#include <functional>
#include <optional>

#include "api/protocol/stall_watch.h"
#include "runtime/base/metrics.h"
#include "runtime/rpc/rpc_client.h"
#include "runtime/rpc/rpc_server.h"
#include "runtime/slow_log.h"
#include "server/cleanup/store_cleanup.h"
#include "server/health/damage_repair.h"
#include "server/node/store_data.h"
#include "server/redis/cluster/coordination.h"
#include "server/store/admin_service.h"
#include "server/store/backup/backup_service.h"
#include "server/store/damage/replica_comparer.h"
#include "server/store/damage/scrubber.h"
#include "server/store/disk_watch.h"
#include "server/store/feed/feed_service.h"
#include "server/store/leader_handover.h"
#include "server/store/maintenance_service.h"
#include "server/store/process_service.h"
#include "server/store/raw/raw_service.h"
#include "server/store/region_service.h"
#include "server/store/request_controls.h"
#include "server/store/static_placement.h"
#include "server/store/txn/transactions.h"

namespace orrery {

/// The second of a store's three layers: all that it serves over the native protocol, and its background work. Owned
/// by the node; outlives StoreProtocols.
class StoreServices final : private StoreData::Listener {
 public:
  /// Starts Raft and serves. The references outlive it; `stop` is as in DamageRepair::Parts. Requires: `data` is
  /// loaded. Does not suspend.
  StoreServices(StoreData& data, RpcTransport& transport, StallWatch& stalls, std::function<void(const Status&)> stop);
  StoreServices(const StoreServices&) = delete;
  StoreServices& operator=(const StoreServices&) = delete;

  /// Hands over the leaderships, so that requests in progress get an answer or a hint to the next leader, and then
  /// refuses new requests. Suspends until `deadline` at most.
  void Stop(Deadline deadline);
  /// Whether the requests in progress were answered before `deadline`. Requires: Stop has returned. Suspends.
  bool Drain(Deadline deadline) { return server_.Drain(deadline); }

  StoreData& data() { return data_; }
  Metrics& metrics() { return metrics_; }
  RpcClient& client() { return client_; }
  RpcServer& server() { return server_; }
  const MajorityClock& clocks() const { return clocks_; }
  DiskWatch& disk() { return disk_; }
  const StoreFitness& fitness() const { return fitness_; }
  StoreFitness& fitness() { return fitness_; }
  StallWatch& stalls() { return stalls_; }
  StoreCleanup& cleanup() { return cleanup_; }
  RawService& raw() { return raw_; }
  TxnService& transactions() { return transactions_.service(); }
  RequestControls controls();
  const VersionGate& gate() const { return gate_; }
  /// These three are null in a cluster without a placement driver.
  DriverPlacement* driver() { return driver_ ? &*driver_ : nullptr; }
  PdClient* pd() { return driver_ ? &driver_->pd() : nullptr; }
  RedisCoordination* redis_coordination() { return redis_coordination_ ? &*redis_coordination_ : nullptr; }
  /// Whether the cluster's version has change feeds.
  bool serves_feeds() const;

 private:
  /// A token whose existence proves that Raft and placement have started.
  struct RegionsStarted {};

  std::optional<ClockReading> ReadClocks(const std::set<StoreId>& voters, bool waits_for_all) override;
  bool HasRoom(const Peer& peer, ReplicaInput input) override;
  void OnReplicaRemoved(const Region& region) override;
  void OnHashed(const Peer& peer, LogIndex index) override { comparer_.OnHashed(peer, index); }

  Metrics MakeMetrics();
  RawReader::Parts MakeRawParts();
  RpcServerOptions MakeServerOptions();
  Status AdmitRequest(const RpcContext& context, ByteView request);
  std::optional<DriverPlacement> MakeDriver();
  RegionsStarted StartRegions();
  Transactions::Parts MakeTransactionParts(RegionsStarted);
  BackupService::Parts MakeBackupParts();
  void ServeFeeds();
  void FollowAccessPolicy();

  StoreData& data_;
  Runtime& runtime_;
  const StoreConfig& config_;
  Metrics metrics_;
  SlowLog slow_log_;
  StallWatch& stalls_;
  RpcClient client_;
  MajorityClock clocks_;
  VersionGate gate_;
  DiskWatch disk_;
  SpaceWatch space_;
  StoreFitness fitness_;
  LeaderHandover handover_;
  ProcessService process_;
  MaintenanceService maintenance_;
  ReplicaComparer comparer_;
  Scrubber scrubber_;
  RegionService regions_;
  const RawReader::Parts raw_parts_;
  RawService raw_;
  AdminService admin_;
  RpcServer server_;
  std::optional<DriverPlacement> driver_;  ///< There is this or the next.
  std::optional<StaticPlacement> static_placement_;
  DamageRepair repair_;
  StoreCleanup cleanup_;
  Transactions transactions_;
  BackupService backups_;
  std::optional<FeedService> feeds_;
  std::optional<RedisCoordination> redis_coordination_;
  Task policy_follower_;
  Task lease_check_;
};

}  // namespace orrery
