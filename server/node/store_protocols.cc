#include "server/node/store_protocols.h"

#include "api/known_methods.h"
#include "api/protocol/http/health_pages.h"
#include "runtime/fiber/domain.h"
#include "runtime/runtime.h"
#include "server/health/stop_verdict.h"
#include "server/node/store_services.h"
#include "server/page_access.h"
#include "server/redis/cluster/cluster_storage.h"
#include "server/redis/cluster/door_name.h"

namespace orrery {

StoreProtocols::StoreProtocols(StoreServices& services, const bool& stopping)
    : services_(services),
      data_(services.data()),
      runtime_(data_.runtime()),
      config_(data_.config()),
      node_parts_{.store = data_.store(),
                  .rpc = services.server(),
                  .traffic = data_.traffic(),
                  .disk = services.disk(),
                  .clocks = services.clocks(),
                  .controls = services.controls(),
                  .grpc = grpc_requests_,
                  .redis = redis_requests_,
                  .pd = data_.pd_leader()},
      readiness_({.runtime = runtime_,
                  .store = data_.store(),
                  .time = data_.time(),
                  .fitness = services.fitness(),
                  .links = data_.links().table(),
                  .pd = services.pd(),
                  .agent = services.driver() == nullptr ? nullptr : services.driver()->agent()}),
      catch_up_(SurveyParts()),
      cluster_page_(SurveyParts(), config_.requires_certificates && !config_.auth.required),
      pages_({.config = config_,
              .node = node_parts_,
              .metrics = services.metrics(),
              .readiness = readiness_,
              .catch_up = catch_up_,
              .cluster_page = cluster_page_,
              .stopping = stopping}) {
  AddNodeMetrics(services.metrics(), node_parts_);
  if (KnowsMethod(config_.version_max, ClusterMethod::kHistory)) {
    history_.emplace(ProcessHistory::Parts{
        .runtime = runtime_,
        .server = services.server(),
        .grpc = grpc_requests_,
        .redis = redis_requests_,
        .round_trip_us = [&fitness = services.fitness()] { return fitness.Describe().round_trip_us(); }});
  }
  if (KnowsMethod(config_.version_max, ClusterMethod::kAnnounceStop)) {
    ServeStopVerdicts(services.server(), SurveyParts(), services.fitness());
  }
  if (config_.status_address.empty()) return;
  health_.emplace(SurveyParts());
  services.metrics().Add([this](MetricsText& text) { health_->WriteMetrics(text); });
}

ClusterSurvey::Parts StoreProtocols::SurveyParts() {
  return {.runtime = runtime_, .store = &data_.store(), .rpc = services_.client(), .pd = services_.pd()};
}

Status StoreProtocols::Open() {
  ORRERY_RETURN_IF_ERROR(ServeTikvClients());
  return ServeRedisClients().Wrap("redis_address");
}

HttpResponse StoreProtocols::Answer(const HttpRequest& request) {
  if (const SettingsKeeper& settings = data_.settings(); settings.standing() == SettingsKeeper::Standing::kWeakened) {
    return HealthResponse(request.path == "/health" ? "" : settings.admission().message());
  }
  if (config_.auth.public_metrics && request.path == "/metrics") return pages_.Answer(request);
  return GuardPage(data_.access(), request, [&] { return pages_.Answer(request); });
}

Status StoreProtocols::ServeTikvClients() {
  if (config_.doors.empty()) return Status::Ok();
  tikv_.emplace(TikvDoors::Parts{.runtime = services_.stalls().guarded(),
                                 .config = config_,
                                 .store = data_.store(),
                                 .raw = services_.raw(),
                                 .transactions = services_.transactions(),
                                 .pd = services_.pd(),
                                 .pd_leader = data_.pd_leader(),
                                 .requests = grpc_requests_,
                                 .rpc = services_.client(),
                                 .server = services_.server(),
                                 .links = data_.links().table(),
                                 .access = data_.access()});
  return tikv_->Open();
}

Status StoreProtocols::ServeRedisClients() {
  const auto address = config_.doors.find(kRedisDoor);
  if (address == config_.doors.end()) return Status::Ok();
  const std::optional<DriverHint>& hint = data_.driver_hint();
  if (!hint) {
    return Status(StatusCode::kInvalidArgument,
                  address->second + " needs a cluster with a placement driver, but no store has the role \"pd\"");
  }
  RpcClient& client = services_.client();
  PdClient& pd = *services_.pd();
  redis_leaders_.emplace(StoreLeaders::Parts{.runtime = runtime_,
                                             .store = data_.store(),
                                             .leaders = data_.transactional(),
                                             .transactions = services_.transactions(),
                                             .traffic = data_.traffic()});
  redis_.emplace(RedisService::Parts{
      .runtime = services_.stalls().guarded(),
      .storage = NewClusterRedisStorage(runtime_, client, pd, hint->members, &*redis_leaders_),
      .address = address->second,
      .cluster_address = config_.doors.contains(kRedisClusterDoor) ? config_.doors.at(kRedisClusterDoor) : "",
      .password = config_.redis_password,
      .is_limited =
          [this](const Bytes& place) {
            const KeyLimits& limits = data_.traffic().limits();
            return !limits.empty() && limits.Has(RowKey(KeyMode::kTransactional, Keyspace(), place));
          },
      .has_version_3 =
          [this] {
            return Has(services_.gate().prepared_version(), Feature::kRedisLayouts) && !config_.redis_simple_layout;
          },
      .has_feed = [this] { return services_.serves_feeds(); },
      .has_reply_parts = [this] { return Has(services_.gate().prepared_version(), Feature::kRedisReplyParts); },
      .knows_version = [this] { return services_.gate().knows_version(); },
      .reply_bytes_max = config_.options.reply_bytes_max,
      .input_bytes_max = config_.options.buffer_bytes_max,
      .requests = &redis_requests_,
      .slow_log = &services_.controls().slow_log,
      .coordination = services_.redis_coordination(),
      .authority = data_.access(),
      .stalls = &services_.stalls(),
      .sweeps = services_.cleanup().redis_counts(),
      .events = services_.cleanup().redis_events()});
  data_.settings().Subscribe([this] {
    redis_->shared().refuses_cluster = config_.redis_standalone;
    redis_->shared().spreads_slots = config_.redis_spread_slots;
    redis_->SetRedeliverPrefixes(config_.redis_redeliver_prefixes);
  });
  services_.metrics().Add([this](MetricsText& text) { redis_->WriteMetrics(text); });
  const auto has_quorum = [&pd](Deadline deadline) {
    return pd.Ask(PdMethod::kTimestamps, EncodePd(TakeRequest()), deadline).ok();
  };
  const NodeId self = NodeIdOf(config_.store);
  redis_roster_.emplace(runtime_, self, client, redis_->shared(), has_quorum, &services_.stalls(),
                        [&fitness = services_.fitness()] { return fitness.lasting_rank(); });
  const auto is_slow = [this](NodeId store) {
    const LinkTable& links = data_.links().table();
    const clusterpb::LinkHeartbeat* heartbeat = links.HeartbeatOf(StoreId(store.value()));
    // The verdict outlasts its cause.
    return heartbeat != nullptr && heartbeat->fitness().slowness() == clusterpb::Fitness::NETWORK_OR_CPU &&
           links.LatestRoundTrip(StoreId(store.value())) > config_.options.slow_store;
  };
  redis_relay_.emplace(runtime_, self, client, services_.server(), redis_->shared().channels, &*redis_roster_, is_slow);
  return redis_->Open();
}

bool StoreProtocols::Drain(Deadline deadline) {
  Task tikv = runtime_.domain.Spawn("doors", [this, deadline] {
    if (tikv_) tikv_->Drain(deadline);
  });
  Task redis = runtime_.domain.Spawn("redis", [this, deadline] {
    if (redis_) redis_->Drain(deadline);
  });
  const bool drained = services_.Drain(deadline);
  tikv.Join();
  redis.Join();
  return drained;
}

}  // namespace orrery
