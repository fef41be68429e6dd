#include "server/node.h"

#include <algorithm>
#include <array>
#include <optional>
#include <span>

#include "kv/data_machine.h"
#include "kv/raw_store.h"
#include "pd/pd_machine.h"
#include "pd/service/pd_service.h"
#include "raft/region/store.h"
#include "redis/cluster_storage.h"
#include "redis/door_name.h"
#include "redis/relay.h"
#include "redis/service.h"
#include "runtime/address_book.h"
#include "runtime/base/metrics.h"
#include "runtime/base/probe.h"
#include "runtime/clock.h"
#include "runtime/disk.h"
#include "runtime/fiber/domain.h"
#include "runtime/fiber/scheduler.h"
#include "runtime/log.h"
#include "runtime/offload.h"
#include "runtime/process.h"
#include "runtime/rpc/rpc_client.h"
#include "runtime/rpc/rpc_server.h"
#include "runtime/rpc/rpc_transport.h"
#include "runtime/runtime.h"
#include "server/door/http/health_pages.h"
#include "server/door/http/http_door.h"
#include "server/node_metrics.h"
#include "server/readiness.h"
#include "server/status_pages.h"
#include "server/store/admin_service.h"
#include "server/store/known_cluster.h"
#include "server/store/raw/expiry_sweeper.h"
#include "server/store/raw/raw_service.h"
#include "server/store/region_service.h"
#include "server/store/store_agent.h"
#include "server/store/traffic/traffic.h"
#include "server/store/txn/transactions.h"
#include "server/tikv/tikv_doors.h"
#include "storage/rocks_engine.h"
#include "storage/store_ident.h"

namespace orrery {
namespace {

/// Whose directory this is, made if that is wanted and nothing is there. Blocking.
Result<StoreIdent> OpenIdent(Runtime& runtime, const StoreConfig& config) {
  StoreIdent wanted{.cluster = ToString(config.cluster), .store = config.store};
  ORRERY_ASSIGN_OR_RETURN(const std::optional<StoreIdent> found, ReadStoreIdent(runtime.disk));
  if (found) {
    ORRERY_RETURN_IF_ERROR(CheckStoreIdent(*found, wanted));
    return *found;
  }
  ORRERY_ASSIGN_OR_RETURN(const bool has_engine, runtime.disk.Exists(config.options.engine.folder));
  if (has_engine) {
    return Status(StatusCode::kCorruption, "the data directory holds data but no " + std::string(kStoreIdentFile));
  }
  if (config.start != StartMode::kNew) {
    return Status(StatusCode::kNotFound,
                  "the data directory is empty: if its disk is merely not mounted, mount it; "
                  "if store " +
                      ToString(config.store) +
                      " is new or its disk is lost, start it as new and add it to the cluster");
  }
  Random random = runtime.random.Split("incarnation");
  do wanted.incarnation = Incarnation(random.NextU64());
  while (!wanted.incarnation.valid());
  ORRERY_RETURN_IF_ERROR(WriteStoreIdent(runtime.disk, wanted));
  ORRERY_PROBE(runtime.probes, "server.node.new_incarnation");
  return wanted;
}

/// What the last life of the process knew of its cluster; nothing if that cannot be read: it is a hint. Blocking.
KnownCluster OpenKnownCluster(Runtime& runtime) {
  Result<std::optional<KnownCluster>> known = ReadKnownCluster(runtime.disk);
  if (known.ok()) return std::move(known).value().value_or(KnownCluster());
  ORRERY_PROBE(runtime.probes, "server.node.known_cluster_unreadable");
  ORRERY_LOG(runtime.log, LogLevel::kWarn, "node", "{}", known.status().ToString());
  return KnownCluster();
}

/// Tells each leadership to whoever decides for that region.
class Leaderships final : public LeadershipListener {
 public:
  /// `pd` may be null.
  Leaderships(LeadershipListener& raw, LeadershipListener& transactional, LeadershipListener* pd)
      : data_{&raw, &transactional}, pd_{pd} {}

  void OnLeadershipBegins(Leadership& leadership) override {
    for (LeadershipListener* listener : Of(leadership.region().id)) listener->OnLeadershipBegins(leadership);
  }
  void OnRegionChanged(const Region& region) override {
    for (LeadershipListener* listener : Of(region.id)) listener->OnRegionChanged(region);
  }
  void OnLeadershipEnds(RegionId region) override {
    for (LeadershipListener* listener : Of(region)) listener->OnLeadershipEnds(region);
  }

 private:
  std::span<LeadershipListener* const> Of(RegionId region) {
    if (region != kPdRegion) return data_;
    ORRERY_ASSERT(pd_.front() != nullptr);
    return pd_;
  }

  /// A region without a placement driver holds every key, so both may decide in one.
  std::array<LeadershipListener*, 2> data_;
  std::array<LeadershipListener*, 1> pd_;
};

class StoreNode final : public Node {
 public:
  StoreNode(Runtime& runtime, const StoreConfig& config) : runtime_(runtime), config_(config) {
    main_ = runtime_.domain.Spawn("node", [this] { Boot(); });
  }

  void RequestStop() override {
    if (stopping_) return;
    stopping_ = true;
    stopper_ = runtime_.domain.Spawn("stop", [this] { Stop(); });
  }

 private:
  void Boot() {
    const Status opened = Open();
    if (!opened.ok()) {
      ORRERY_LOG(runtime_.log, LogLevel::kError, "node", "cannot start: {}", opened.ToString());
      return runtime_.process.Exit(opened);
    }
    if (stopping_) return;
    Serve();
    ShowStatus();
    const Status opened_doors = ServeTikvClients();
    if (!opened_doors.ok()) return runtime_.process.Exit(opened_doors);
    const Status serves_redis = ServeRedisClients();
    if (!serves_redis.ok()) runtime_.process.Exit(serves_redis.Wrap("redis_address"));
  }

  /// Suspends.
  Status Open() {
    ORRERY_RETURN_IF_ERROR(config_.Validate());
    // Connections are accepted already. Without a transport their requests would be dropped, not refused.
    if (config_.options.eager_start) rpc_transport_.emplace(RpcEnvironment::Of(runtime_));
    ORRERY_RETURN_IF_ERROR(OpenStatusAddress().Wrap("status_address"));
    std::optional<Result<StoreIdent>> ident;
    runtime_.offload.Run(Lane::kBackground, [&] { ident.emplace(OpenIdent(runtime_, config_)); });
    if (!ident->ok()) return ident->status();
    ORRERY_ASSIGN_OR_RETURN(engine_, OpenRocksEngine(runtime_, config_.options.engine));
    committer_.emplace(runtime_, *engine_, config_.options.committer, config_.commit_observer);
    ORRERY_ASSIGN_OR_RETURN(logs_, LogStore::Open(runtime_, *engine_, config_.options.log));
    LookForDriver();
    raw_reads_.emplace(runtime_.domain, "comparisons", config_.options.slow_reads_max);
    raw_.emplace(
        RegionWrites::Parts{
            .time = time_, .reads = *raw_reads_, .process = runtime_.process, .probes = runtime_.probes},
        [this](RegionId region) -> const WriteMemory& {
          return store_->Find(region)->machine_as<DataMachine>().memory();
        });
    if (has_driver()) {
      // Also where the driver is not held yet: it may come while the process runs.
      pd_leader_.emplace(
          runtime_,
          PdLeader::Facts{.cluster = config_.cluster,
                          .replicas = config_.placement.replicas,
                          .plans = config_.placement.plans,
                          .eager_start = config_.options.eager_start,
                          .config = {.silent_after = std::chrono::floor<seconds>(config_.placement.silent_after),
                                     .down_after = std::chrono::floor<seconds>(config_.placement.down_after)}},
          [this]() -> const PdState& { return store_->Find(kPdRegion)->machine_as<PdMachine>().state(); });
    }
    transactional_.emplace(runtime_, [this](RegionId region) -> const GarbagePoints& {
      return store_->Find(region)->machine_as<DataMachine>().garbage();
    });
    leaderships_.emplace(*raw_, *transactional_, pd_leader_ ? &*pd_leader_ : nullptr);
    store_.emplace(StoreParts{.runtime = runtime_,
                              .engine = *engine_,
                              .committer = *committer_,
                              .logs = *logs_,
                              .options = config_.options.region,
                              .cluster = config_.cluster,
                              .self = {config_.store, ident->value().incarnation},
                              .make_machine = [this](RegionId region) -> std::unique_ptr<StateMachine> {
                                if (region == kPdRegion) return std::make_unique<PdMachine>();
                                return std::make_unique<DataMachine>(region, runtime_.probes);
                              },
                              .leaderships = &*leaderships_,
                              .observer = config_.observer,
                              .on_removed = [this](const Region& region) { FollowDriver(region); }});
    ORRERY_RETURN_IF_ERROR(store_->Load());
    traffic_.emplace(runtime_);
    traffic_->Load();
    return CheckFounding();
  }

  /// Who holds the placement driver, if the cluster has one. The configuration may be older than the driver. Suspends.
  void LookForDriver() {
    drivers_ = config_.placement.members;
    const std::vector<RegionId> groups = logs_->Groups();
    const bool is_one_region =
        std::all_of(groups.begin(), groups.end(), [](RegionId region) { return region == kFirstRawRegion; });
    if (drivers_.empty() && is_one_region) return;
    runtime_.offload.Run(Lane::kBackground, [&] { known_ = OpenKnownCluster(runtime_); });
    if (drivers_.empty()) drivers_ = known_.drivers;
  }

  /// One region of everything cannot be turned into what a placement driver founds.
  Status CheckFounding() {
    const Peer* first = store_->Find(kFirstRawRegion);
    if (config_.placement.members.empty() || first == nullptr || !first->initialised()) return Status::Ok();
    if (!first->region().end.empty()) return Status::Ok();
    return Status(StatusCode::kInvalidArgument,
                  "this cluster was founded without a placement driver, but the configuration gives stores the role "
                  "\"pd\": leave out \"roles\" and [placement], or load the data into a new cluster");
  }

  void Serve() {
    regions_.emplace(*store_, time_, pd_leader_ ? &*pd_leader_ : nullptr);
    const RawReader::Parts raw{.runtime = runtime_,
                               .store = *store_,
                               .raw = *raw_,
                               .time = time_,
                               .traffic = *traffic_,
                               .slow_reads_max = config_.options.slow_reads_max};
    raw_service_.emplace(raw);
    sweeper_.emplace(raw);
    admin_.emplace(config_, *store_);
    if (!rpc_transport_) rpc_transport_.emplace(RpcEnvironment::Of(runtime_));
    if (has_driver()) FindDriver();
    RpcServerOptions options;
    options.deferred_requests_max = config_.options.requests_max;
    rpc_.emplace(*rpc_transport_, options);
    regions_->RegisterAt(*rpc_);
    raw_service_->RegisterAt(*rpc_);
    admin_->RegisterAt(*rpc_);
    traffic_->RegisterAt(*rpc_);
    if (pd_leader_) {
      pd_service_.emplace(*pd_leader_, *store_, *pd_client_);
      pd_service_->RegisterAt(*rpc_);
    }
    store_->Start();
    sweeper_->Start();
    if (has_driver() && !config_.stores_data) {
      clock_ = runtime_.domain.Spawn("driver's clock", [this] { FollowTime(); });
    } else if (has_driver()) {
      agent_.emplace(StoreAgent::Parts{
          .runtime = runtime_, .store = *store_, .pd = *pd_client_, .time = time_, .config = config_, .known = known_});
      agent_->Start();
    } else {
      clock_ = runtime_.domain.Spawn("calendar", [this] { KeepTime(); });
    }
    ServeTransactions();
    ORRERY_LOG(runtime_.log, LogLevel::kInfo, "node", "store {} serves, incarnation {:016x}", config_.store.value(),
               store_->parts().self.incarnation.value());
  }

  /// The cluster has a placement driver.
  bool has_driver() const { return !drivers_.empty(); }

  /// Its members and addresses may have changed since the configuration was written.
  void FindDriver() {
    for (const StoreAddress& store : known_.stores) {
      const NodeId node = NodeIdOf(store.store);
      if (!store.address.empty() && !runtime_.addresses.Find(node)) runtime_.addresses.Set(node, store.address);
    }
    rpc_client_.emplace(*rpc_transport_);
    pd_client_.emplace(runtime_, *rpc_client_, drivers_);
    pd_client_->Learn(known_.drivers);
  }

  /// All members of the driver may be replaced before any store has asked one of them: those that leave know who stays.
  void FollowDriver(const Region& left) {
    if (left.id != kPdRegion || !pd_client_) return;
    std::vector<StoreId> members;
    for (const RegionMember& member : left.members) members.push_back(member.life.store);
    pd_client_->Learn(members);
  }

  void ServeTransactions() {
    transactions_.emplace(
        Transactions::Parts{.runtime = runtime_,
                            .store = *store_,
                            .leaders = *transactional_,
                            .time = time_,
                            .traffic = *traffic_,
                            .server = *rpc_,
                            .rpc = rpc_client_ ? &*rpc_client_ : nullptr,
                            .pd = pd_client_ ? &*pd_client_ : nullptr,
                            .pd_leader = pd_leader_ ? &*pd_leader_ : nullptr,
                            .drivers = drivers_,
                            .versions_kept = config_.placement.versions_kept,
                            .tikv_clients = config_.doors.contains(kPdDoor) || config_.doors.contains(kPdV2Door),
                            .metrics = &metrics_});
  }

  void ShowStatus() {
    node_parts_.emplace(
        NodeParts{.store = *store_, .rpc = *rpc_, .traffic = *traffic_, .pd = pd_leader_ ? &*pd_leader_ : nullptr});
    AddNodeMetrics(metrics_, *node_parts_);
    readiness_.emplace(Readiness::Parts{.runtime = runtime_,
                                        .store = *store_,
                                        .time = time_,
                                        .pd = pd_client_ ? &*pd_client_ : nullptr,
                                        .agent = agent_ ? &*agent_ : nullptr});
    pages_.emplace(StatusPages::Parts{
        .config = config_, .node = *node_parts_, .metrics = metrics_, .readiness = *readiness_, .stopping = stopping_});
  }

  Status OpenStatusAddress() {
    if (config_.status_address.empty()) return Status::Ok();
    ORRERY_ASSIGN_OR_RETURN(http_, HttpDoor::Open(runtime_, config_.status_address, [this](const HttpRequest& request) {
                              return pages_ ? pages_->Answer(request) : HealthResponse(kProcessStarting);
                            }));
    ORRERY_LOG(runtime_.log, LogLevel::kInfo, "node", "status at http://{}/", http_->address());
    return Status::Ok();
  }

  Status ServeTikvClients() {
    if (config_.doors.empty()) return Status::Ok();
    tikv_.emplace(TikvDoors::Parts{.runtime = runtime_,
                                   .config = config_,
                                   .store = *store_,
                                   .raw = *raw_service_,
                                   .transactions = transactions_->service(),
                                   .pd = pd_client_ ? &*pd_client_ : nullptr,
                                   .pd_leader = pd_leader_ ? &*pd_leader_ : nullptr});
    return tikv_->Open();
  }

  Status ServeRedisClients() {
    const auto door = config_.doors.find(kRedisDoor);
    if (door == config_.doors.end()) return Status::Ok();
    if (!pd_client_) {
      return Status(StatusCode::kInvalidArgument,
                    door->second + " needs a cluster with a placement driver, but no store has the role \"pd\"");
    }
    redis_.emplace(RedisService::Parts{.runtime = runtime_,
                                       .storage = NewClusterRedisStorage(runtime_, *rpc_client_, *pd_client_, drivers_),
                                       .address = door->second,
                                       .password = config_.redis_password,
                                       .is_limited = [this](const Bytes& place) {
                                         const KeyLimits& limits = traffic_->limits();
                                         return !limits.empty() &&
                                                limits.Has(RowKey(KeyMode::kTransactional, Keyspace(), place));
                                       }});
    metrics_.Add([this](MetricsText& text) { redis_->WriteMetrics(text); });
    redis_relay_.emplace(runtime_, NodeIdOf(config_.store), *rpc_client_, *rpc_, redis_->shared().channels);
    return redis_->Open();
  }

  /// Whoever has no store, and so no agent that hears the time, still answers clients who look for regions.
  void FollowTime() {
    while (true) {
      pd_client_->set_eager(time_.ms() == 0);
      const Result<Timestamp> now = pd_client_->GetTimestamp(Deadline::After(runtime_.clock.Now(), seconds(5)));
      if (now.ok()) time_.Note(*now);
      runtime_.scheduler.SleepFor(milliseconds(time_.ms() == 0 ? 50 : 1000));
    }
  }

  /// Where no placement driver tells the time, stores go by their calendars: sessions of clients must end one day, for
  /// a region remembers a limited number of them.
  void KeepTime() {
    while (true) {
      const int64_t now_ms = std::max<int64_t>(runtime_.clock.WallNow().nanos, 0) / 1'000'000;
      time_.Note(MakeTimestamp(static_cast<uint64_t>(now_ms), 0));
      runtime_.scheduler.SleepFor(seconds(1));
    }
  }

  /// Suspends.
  void Stop() {
    ORRERY_LOG(runtime_.log, LogLevel::kInfo, "node", "stopping");
    main_.Join();
    const Deadline patience = Deadline::After(runtime_.clock.Now(), config_.options.stop_patience);
    if (rpc_) {
      // Leadership first: whoever is under way gets an answer or a hint to the next leader.
      while (!store_->HandOverLeaderships() && !patience.PassedAt(runtime_.clock.Now())) {
        runtime_.scheduler.SleepFor(config_.options.region.tick);
      }
      rpc_->Stop();
      Task doors = runtime_.domain.Spawn("doors", [this, patience] {
        if (tikv_) tikv_->Drain(patience);
      });
      Task redis = runtime_.domain.Spawn("redis", [this, patience] {
        if (redis_) redis_->Drain(patience);
      });
      const bool drained = rpc_->Drain(patience);
      doors.Join();
      redis.Join();
      if (!drained) ORRERY_PROBE(runtime_.probes, "server.node.stop_impatient");
    }
    Status flushed;
    if (engine_) flushed = engine_->Flush();
    runtime_.process.Exit(flushed);
  }

  Runtime& runtime_;
  const StoreConfig config_;
  bool stopping_ = false;

  // In order of construction: each uses those above it.
  std::unique_ptr<Engine> engine_;
  std::optional<Committer> committer_;
  std::unique_ptr<LogStore> logs_;
  KnownTime time_;
  KnownCluster known_;            ///< As of the start.
  std::vector<StoreId> drivers_;  ///< Who held the placement driver then; empty: there is none.
  std::optional<TaskGroup> raw_reads_;
  std::optional<RawStore> raw_;
  std::optional<txn::Leaders> transactional_;
  std::optional<PdLeader> pd_leader_;
  std::optional<Leaderships> leaderships_;
  std::optional<Store> store_;
  std::optional<Traffic> traffic_;
  std::optional<RegionService> regions_;
  std::optional<RawService> raw_service_;
  std::optional<ExpirySweeper> sweeper_;
  std::optional<AdminService> admin_;
  std::optional<RpcTransport> rpc_transport_;
  std::optional<RpcServer> rpc_;
  std::optional<RpcClient> rpc_client_;
  std::optional<PdClient> pd_client_;
  std::optional<PdService> pd_service_;
  std::optional<StoreAgent> agent_;
  Metrics metrics_;
  std::optional<Transactions> transactions_;
  std::optional<NodeParts> node_parts_;
  std::optional<Readiness> readiness_;
  std::optional<StatusPages> pages_;
  std::unique_ptr<HttpDoor> http_;
  std::optional<TikvDoors> tikv_;
  std::optional<RedisService> redis_;
  std::optional<RedisRelay> redis_relay_;
  Task clock_;
  Task main_;
  Task stopper_;
};

}  // namespace

std::unique_ptr<Node> CreateNode(Runtime& runtime, const StoreConfig& config) {
  return std::make_unique<StoreNode>(runtime, config);
}

}  // namespace orrery
