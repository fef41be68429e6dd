#include "server/node/store_services.h"

#include "api/feed_scope.h"
#include "api/keys/raw_family.h"
#include "raft/region/observer.h"
#include "runtime/base/probe.h"
#include "runtime/clock.h"
#include "runtime/fiber/retry.h"
#include "runtime/log.h"
#include "runtime/process.h"
#include "runtime/runtime.h"
#include "server/join/founding_mark.h"
#include "server/store/lease_settings_check.h"
#include "server/store/raw/read_budget.h"
#include "storage/store_directory.h"

namespace orrery {
namespace {

size_t ReadBytesMax(Runtime& runtime, const StoreOptions& options) {
  // Legal: one answer may be larger than the whole budget.
  return runtime.probes.Buggify("server.small_read_budget", 0.3) ? 4 * ReadBudget::kReadsMax : options.reply_bytes_max;
}

/// A store that asks for keys is a client too: it acts for a client of another protocol, or for PD.
bool IsOfClient(const RpcContext& context) {
  const MethodInfo* const method = FindMethod(context.method.number());
  return IsClientNode(context.from.node) || context.method == RpcMethod(ClusterMethod::kForward) ||
         (method != nullptr && method->needs == Needs::kGrants);
}

}  // namespace

StoreServices::StoreServices(StoreData& data, RpcTransport& transport, StallWatch& stalls,
                             std::function<void(const Status&)> stop)
    : data_(data),
      runtime_(data.runtime()),
      config_(data.config()),
      metrics_(MakeMetrics()),
      slow_log_(runtime_.log, runtime_.clock, config_.options.slow_request),
      stalls_(stalls),
      client_(transport),
      clocks_(runtime_, client_, config_.store),
      gate_(runtime_, data.directory(), data.store(), client_),
      disk_(runtime_, data.directory().committer(), data.directory().engine(), config_.options.sync_timeout),
      space_(runtime_, data.store(), client_, config_.options.reserve_bytes),
      fitness_({.runtime = runtime_,
                .config = config_,
                .links = data.links().table(),
                .disk = disk_,
                .space = space_,
                .directory = data.directory(),
                .in_maintenance = data.started_in_maintenance()}),
      handover_({.runtime = runtime_,
                 .store = data.store(),
                 .rpc = client_,
                 .links = data.links().table(),
                 .fitness = fitness_,
                 .sync_timeout = config_.options.sync_timeout}),
      process_({.runtime = runtime_,
                .config = config_,
                .gate = gate_,
                .store = data.store(),
                .links = data.links().table(),
                .fitness = fitness_,
                .disk = disk_,
                .space = space_,
                .slow_log = slow_log_,
                .settings = data.settings(),
                .describe_damage =
                    [this](clusterpb::Activity& activity) {
                      repair_.Describe(activity);
                      activity.set_unrepaired_file(std::string(scrubber_.unrepaired().message()));
                      for (const RegionId region : comparer_.Undecided())
                        activity.add_differing_regions(region.value());
                    }}),
      maintenance_(runtime_, data.directory().engine(), space_,
                   config_.options.region.tick * (config_.options.region.raft.heartbeat_ticks + 2)),
      comparer_({.runtime = runtime_, .store = data.store(), .directory = data.directory(), .rpc = client_}),
      scrubber_({.runtime = runtime_,
                 .options = config_.options,
                 .directory = data.directory(),
                 .store = data.store(),
                 .disk = data.disk()}),
      regions_(data.store(), data.time(), data.pd_leader()),
      raw_parts_(MakeRawParts()),
      raw_(raw_parts_),
      admin_(config_, data.store(), gate_, disk_),
      server_(transport, MakeServerOptions()),
      driver_(MakeDriver()),
      repair_({.runtime = runtime_,
               .config = config_,
               .directory = data.directory(),
               .store = data.store(),
               .links = data.links().table(),
               .space = space_,
               .rpc = client_,
               .pd = pd(),
               .stop = std::move(stop)}),
      cleanup_(data, client_, pd()),
      transactions_(MakeTransactionParts(StartRegions())),
      backups_(MakeBackupParts()) {
  backups_.RegisterAt(server_);
  ServeFeeds();
  FollowAccessPolicy();
  data.links().Start([this](clusterpb::LinkHeartbeat& heartbeat) {
    *heartbeat.mutable_fitness() = fitness_.Describe();
    if (config_.doors.contains(kTikvDoor)) heartbeat.set_tikv_address(config_.doors.at(kTikvDoor));
  });
  if (driver_) redis_coordination_.emplace(runtime_, NodeIdOf(config_.store), client_, server_);
  lease_check_ = CheckLeaseSettings(runtime_, client_, process_, data.KnownPeers());
  ORRERY_LOG(runtime_.log, LogLevel::kInfo, "node", "store {} serves, incarnation {:016x}", config_.store.value(),
             data.store().parts().self.incarnation.value());
}

Metrics StoreServices::MakeMetrics() {
  Metrics metrics;
  metrics.Add([this](MetricsText& text) {
    text.Counter("orrery_stalls_total", "Times that the store was paused or cut off, and dropped waiting requests.");
    text.Add(stalls_.stalls());
    text.Gauge("orrery_request_memory_bytes", "Memory that requests of all protocols are charged.");
    text.Add(runtime_.process.memory().charged());
    text.Counter("orrery_memory_refusals_total", "Requests and connections that limits.memory_bytes refused.");
    text.Add(runtime_.process.memory().refusals());
    cleanup_.WriteMetrics(text);
    scrubber_.WriteMetrics(text);
    if (feeds_) feeds_->WriteMetrics(text);
    text.Counter("orrery_replicas_confirmed_total", "Times that a replica here had the same hash as a majority.");
    text.Add(comparer_.confirmations());
  });
  if (const AccessControl* access = data_.access()) {
    metrics.Add([access](MetricsText& text) {
      text.Counter("orrery_access_refusals_total", "Requests and logins that access control refused.");
      text.Add(access->refusals());
    });
  }
  return metrics;
}

RequestControls StoreServices::controls() {
  RequestObserver* const observer = config_.observer == nullptr ? nullptr : config_.observer->requests();
  return {.space = space_,
          .admission = data_.admission(),
          .slow_log = slow_log_,
          .observer = observer,
          .split_for_read = [this](const ReadProgress& read, StatusCode outcome, Deadline deadline) {
            StoreAgent* const agent = driver_ ? driver_->agent() : nullptr;
            return agent == nullptr ? Status::Ok() : agent->SplitForRead(read, outcome, deadline);
          }};
}

RawReader::Parts StoreServices::MakeRawParts() {
  return {.runtime = runtime_,
          .store = data_.store(),
          .raw = data_.raw(),
          .time = data_.time(),
          .traffic = data_.traffic(),
          .slow_reads_max = config_.options.slow_reads_max,
          .read_bytes_max = ReadBytesMax(runtime_, config_.options),
          .controls = controls(),
          .gate = gate_};
}

RpcServerOptions StoreServices::MakeServerOptions() {
  RpcServerOptions options;
  options.deferred_requests_max = config_.options.requests_max;
  options.reserves_for_stores = true;
  options.parked_requests = [this] {
    return data_.transactional().lock_waits().size() +
           (redis_coordination_ ? redis_coordination_->held_requests() : 0) + (feeds_ ? feeds_->requests() : 0);
  };
  options.total_queued_bytes_max = config_.options.reply_bytes_max;
  for (const MethodInfo& method : kMethodTable) {
    const bool reads_keys = method.effect == MethodEffect::kRead && method.needs == Needs::kGrants;
    if (reads_keys) options.reading_methods.emplace(method.number);
    // A user's certificate does not permit these even where access control is off.
    if (method.needs == Needs::kStore) options.store_methods.emplace(method.number);
    if (method.since > config_.version_max) options.absent_methods.emplace(method.number);
  }
  if (config_.version_max < kFirstVersionWithBundles) options.absent_methods.emplace(RpcOwnMethod::kBundle);
  options.memory = &runtime_.process.memory();
  options.authorize = std::bind_front(&StoreServices::AdmitRequest, this);
  if (AccessControl* const access = data_.access()) {
    options.make_answer_check = std::bind_front(&AccessControl::MakeAnswerCheck, access);
  }
  return options;
}

Status StoreServices::AdmitRequest(const RpcContext& context, ByteView request) {
  // Its deadline counts from now. A client that still waits sends it again.
  const bool is_of_client = IsOfClient(context);
  if (is_of_client && stalls_.IsSettling()) {
    ORRERY_PROBE(runtime_.probes, "server.stall.request_refused");
    return {StatusCode::kBusy, "the request may have waited while the store was paused or cut off"};
  }
  if (is_of_client) ORRERY_RETURN_IF_ERROR(data_.settings().CheckServe(context.method));
  return data_.access() == nullptr ? Status::Ok() : data_.access()->CheckRpc(context, request);
}

std::optional<DriverPlacement> StoreServices::MakeDriver() {
  const std::optional<DriverHint>& hint = data_.driver_hint();
  if (!hint) return std::nullopt;
  return std::optional<DriverPlacement>(std::in_place, DriverPlacement::Parts{.runtime = runtime_,
                                                                              .config = config_,
                                                                              .hint = *hint,
                                                                              .rpc = client_,
                                                                              .store = data_.store(),
                                                                              .leader = *data_.pd_leader(),
                                                                              .etcd = data_.etcd_leader(),
                                                                              .time = data_.time(),
                                                                              .gate = gate_,
                                                                              .settings = data_.settings(),
                                                                              .disk = disk_,
                                                                              .space = space_,
                                                                              .fitness = fitness_,
                                                                              .links = data_.links().table(),
                                                                              .loads = data_.traffic().loads()});
}

StoreServices::RegionsStarted StoreServices::StartRegions() {
  regions_.RegisterAt(server_);
  raw_.RegisterAt(server_);
  admin_.RegisterAt(server_);
  data_.traffic().RegisterAt(server_);
  process_.RegisterAt(server_);
  joining::ServeFoundingMark(server_, runtime_, config_, data_.store());
  space_.RegisterAt(server_);
  maintenance_.RegisterAt(server_);
  fitness_.RegisterAt(server_);
  comparer_.RegisterAt(server_);
  if (driver_) driver_->RegisterAt(server_);
  data_.Start(*this);
  if (driver_) {
    driver_->Start();
  } else {
    static_placement_.emplace(runtime_, data_.store(), clocks_, data_.time());
  }
  return {};
}

Transactions::Parts StoreServices::MakeTransactionParts(RegionsStarted) {
  const std::optional<DriverHint>& hint = data_.driver_hint();
  return {.runtime = runtime_,
          .store = data_.store(),
          .leaders = data_.transactional(),
          .time = data_.time(),
          .traffic = data_.traffic(),
          .controls = controls(),
          .read_bytes_max = ReadBytesMax(runtime_, config_.options),
          .server = server_,
          .rpc = driver_ ? &client_ : nullptr,
          .pd = pd(),
          .pd_leader = data_.pd_leader(),
          .drivers = hint ? hint->members : std::vector<StoreId>(),
          .versions_kept = config_.placement.versions_kept,
          .versions = cleanup_.versions(),
          .logs_safe_points = [this] { return !Has(gate_.prepared_version(), Feature::kUnloggedSafePoints); },
          .lacks_space = [this] { return space_.IsAnyShort(); },
          .tikv_clients = config_.doors.contains(kPdDoor) || config_.doors.contains(kPdV2Door),
          .metrics = &metrics_,
          .access = data_.access(),
          .serves_feeds = [this] { return serves_feeds(); }};
}

BackupService::Parts StoreServices::MakeBackupParts() {
  return {.runtime = runtime_,
          .store = data_.store(),
          .raw = data_.raw(),
          .leaders = data_.transactional(),
          .transactions = transactions_.service(),
          .time = data_.time(),
          .controls = controls(),
          .gate = gate_};
}

bool StoreServices::serves_feeds() const {
  return driver_ && Has(gate_.prepared_version(), Feature::kFeeds);
}

void StoreServices::ServeFeeds() {
  const std::optional<DriverHint>& hint = data_.driver_hint();
  if (!hint || !Has(config_.version_max, Feature::kFeeds)) return;
  feeds_
      .emplace(FeedService::Parts{.runtime = runtime_,
                                  .store = data_.store(),
                                  .leaders = data_.transactional(),
                                  .rpc = client_,
                                  .pd = driver_->pd(),
                                  .drivers = hint->members,
                                  .observer = controls().observer,
                                  .gate = gate_})
      .RegisterAt(server_);
}

void StoreServices::FollowAccessPolicy() {
  if (!driver_ || !Has(config_.version_max, Feature::kUsers)) return;
  data_.policy().RegisterAt(server_, driver_->pd());
  if (data_.access() != nullptr) policy_follower_ = data_.policy().Follow(driver_->pd());
}

void StoreServices::Stop(Deadline deadline) {
  std::map<RegionId, Term> handed_over;
  PollUntil(runtime_, config_.options.region.tick, deadline,
            [&] { return data_.store().HandOverLeaderships(handed_over); });
  server_.Stop();
  if (redis_coordination_) redis_coordination_->pushes.AnswerAll();
}

std::optional<ClockReading> StoreServices::ReadClocks(const std::set<StoreId>& voters, bool waits_for_all) {
  return clocks_.Read(voters, waits_for_all);
}

bool StoreServices::HasRoom(const Peer& peer, ReplicaInput input) {
  return space_.HasRoom(peer, input);
}

void StoreServices::OnReplicaRemoved(const Region& region) {
  if (driver_) driver_->OnReplicaRemoved(region);
}

}  // namespace orrery
