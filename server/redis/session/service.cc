#include "server/redis/session/service.h"

#include <algorithm>
#include <optional>
#include <set>

#include "api/protocol/resp/redis_door.h"
#include "runtime/base/metrics.h"
#include "runtime/base/probe.h"
#include "runtime/clock.h"
#include "runtime/fiber/retry.h"
#include "runtime/fiber/stage_times.h"
#include "runtime/log.h"
#include "runtime/process.h"
#include "runtime/runtime.h"
#include "runtime/slow_log.h"
#include "server/redis/cluster/coordination.h"
#include "server/redis/cluster/forward_server.h"
#include "server/redis/cluster/forwarder.h"
#include "server/redis/cluster/push_follower.h"
#include "server/redis/commands/admin/commands.h"
#include "server/redis/commands/admin/monitor.h"
#include "server/redis/data/event_setting.h"
#include "server/redis/data/storage.h"
#include "server/redis/lua/scripts.h"
#include "server/redis/session/all_commands.h"
#include "server/redis/session/change_follower.h"
#include "server/redis/session/forwarding.h"
#include "server/redis/session/redelivery.h"
#include "server/redis/session/session.h"
#include "server/redis/session/sweeper.h"

namespace orrery {
namespace {

constexpr Duration kBackoffMin = milliseconds(2);
constexpr Duration kBackoffMax = milliseconds(200);
/// A transaction that reads many keys or fields of a busy cache would always meet one that expires.
constexpr int kConflictsBeforeIgnoringExpiries = 4;
/// A long one has no time for so many attempts.
constexpr Duration kTimeBeforeIgnoringExpiries = kRedisPatience / 4;
constexpr size_t kFewKeys = 64;
constexpr size_t kIdleLanesMax = 64;

template <class Places>
void InsertPlaces(const Places& places, std::set<Bytes>& into) {
  for (const Bytes& place : places) {
    into.insert(place);
    YieldAfterWork(WorkOfBytes(place.size()));
  }
}

Status TurnsTakeTooLong() {
  return Status(StatusCode::kTimeout, "timed out waiting for other writers of the same key");
}

}  // namespace

RedisService::RedisService(Parts parts)
    : parts_(std::move(parts)),
      random_(parts_.runtime.random.Split("redis")),
      shared_(AllRedisCommands(), random_.Split("shared"), parts_.password, parts_.address) {
  shared_.cluster_address = parts_.cluster_address;
  shared_.authority = parts_.authority;
  shared_.memory = &parts_.runtime.process.memory();
  if (parts_.sweeps == nullptr) sweeper_ = std::make_unique<RedisSweeper>(*this);
  shared_.sweeps = sweeper_ == nullptr ? parts_.sweeps : &sweeper_->counts();
  const auto atomically = [this](FunctionRef<Status(RedisTransaction&)> body) { return Atomically({}, body); };
  monitor_ = std::make_unique<RedisMonitor>(parts_.runtime, atomically, parts_.requests);
  shared_.probes = &parts_.runtime.probes;
  shared_.has_version_3 = parts_.has_version_3;
  shared_.knows_version = parts_.knows_version;
  shared_.monitor = monitor_.get();
  if (parts_.events == nullptr) events_ = std::make_unique<RedisEventSetting>(parts_.runtime, *parts_.storage);
  shared_.events = events_ == nullptr ? parts_.events : events_.get();
  changes_ = std::make_unique<RedisChangeFollower>(*this);
  shared_.changes = changes_.get();
  shared_.adopt_event_flags = [this](RedisEventFlags flags) { changes_->AdoptEventFlags(flags); };
  scripts_ = std::make_unique<RedisScripts>(parts_.runtime);
  shared_.scripts = scripts_.get();
  shared_.forget_scripts = [this] { scripts_->ForgetAll(); };
  shared_.kill_scripts = [this] { return scripts_->KillLongRunning(); };
  shared_.act_on_clients = std::bind_front(&ActOnRedisClientsForOtherShard, std::ref(shared_));
  if (const RedisCoordination* stores = parts_.coordination; stores != nullptr) {
    follower_ = std::make_unique<RedisPushFollower>(parts_.runtime, stores->self, stores->rpc, shared_.waits);
    forwarder_ = std::make_unique<RedisForwarder>(parts_.runtime, stores->rpc, *parts_.storage);
  }
}

RedisService::~RedisService() = default;

void RedisService::SetRedeliverPrefixes(std::vector<std::string> prefixes) {
  if (redelivery_ != nullptr) return redelivery_->set_prefixes(std::move(prefixes));
  if (!prefixes.empty()) redelivery_ = std::make_unique<RedisRedelivery>(*this, std::move(prefixes));
}

Status RedisService::Open() {
  const auto make_session = [this] { return std::make_unique<RedisCommandSession>(*this); };
  if (!parts_.redeliver_prefixes.empty()) SetRedeliverPrefixes(parts_.redeliver_prefixes);
  RedisDoorOptions options;
  options.connection.reply_total_bytes_max = parts_.reply_bytes_max;
  options.connection.ahead_total_bytes_max = parts_.input_bytes_max;
  ORRERY_ASSIGN_OR_RETURN(door_, RedisDoor::Open(parts_.runtime, parts_.address, make_session, options));
  if (!parts_.cluster_address.empty()) {
    const auto make_cluster_session = [this] { return std::make_unique<RedisCommandSession>(*this, true); };
    ORRERY_RETURN_IF_ERROR(door_->Listen(parts_.cluster_address, make_cluster_session).Wrap("redis.cluster_address"));
  }
  if (RedisCoordination* stores = parts_.coordination; stores != nullptr) {
    forward_server_ = std::make_unique<RedisForwardServer>(parts_.runtime, stores->server, stores->forwarded,
                                                           std::bind_front(&RunForwardedRedisWork, std::ref(*this)));
  }
  if (sweeper_ != nullptr) sweeper_->Start();
  shared_.events->Refresh();
  ORRERY_LOG(parts_.runtime.log, LogLevel::kInfo, "node", "serving Redis clients at {}", door_->address());
  return Status::Ok();
}

void RedisService::Drain(Deadline deadline) {
  if (door_ != nullptr && !door_->Drain(deadline)) ORRERY_PROBE(parts_.runtime.probes, "redis.impatient");
}

void RedisService::WriteMetrics(MetricsText& text) const {
  if (sweeper_ != nullptr) sweeper_->counts().WriteMetrics(text);
  text.Gauge("orrery_redis_command_memory_bytes", "Another name of orrery_request_memory_bytes.");
  text.Add(shared_.memory->charged());
}

uint64_t RedisService::client_numbers_base() const {
  constexpr uint64_t kStoresTold = 1 << 16;  // IDs stay exact in JavaScript.
  return parts_.coordination == nullptr ? 0 : parts_.coordination->self.value() % kStoresTold << 36;
}

Status RedisService::CheckHasFeed() const {
  if (!parts_.has_feed || parts_.has_feed()) return Status::Ok();
  return shared_.VersionRefusal(
      "ERR notifications and tracking need cluster version 3: run `orrery ctl upgrade finalize`");
}

void RedisService::CountCommand(std::string_view name, Duration took) {
  monitor_->requests.Of(name).Add(took);
}

void RedisService::LogIfSlow(std::string_view name, const StageTimes& stages) {
  if (parts_.slow_log == nullptr || !parts_.slow_log->IsSlow(stages.total())) return;
  parts_.slow_log->Write("Redis " + std::string(name), stages.total(), stages.ToString());
}

void RedisService::FollowPushes() {
  if (follower_ != nullptr) follower_->Start();
}

void RedisService::WakeBlockedClients(const std::vector<RedisDigest>& keys) {
  if (parts_.coordination != nullptr) parts_.coordination->pushes.Append(keys);
  for (size_t i = 0; i < keys.size() && !shared_.waits.empty(); ++i) {
    shared_.waits.Wake(keys[i]);
    YieldAfterWork();
  }
}

uint64_t RedisService::PublisherOf(uint64_t client) const {
  return forwarder_ == nullptr ? 0 : random_.Split("publisher").Split(client).NextU64() | 1;
}

Status RedisService::RunInBatch(Lane lane, RegionId region, StoreId far_origin, const RedisBatches::Job& job) {
  const bool writes = lane != Lane::kReads;
  // In company it would make the others wait with it, and many requests would count as one.
  if (std::ranges::any_of(job.places, [this](const Bytes& place) { return IsLimited(place); })) {
    return Atomically(writes ? job.places : std::vector<Bytes>(), job.body, job.committed);
  }
  const auto batches = batches_.try_emplace({lane, region, far_origin}, *this, writes).first;
  Status status = batches->second.Run(job);
  if (batches->second.idle() && batches_.size() > kIdleLanesMax) batches_.erase(batches);
  return status;
}

std::optional<Status> RedisService::ReadUntimed(FunctionRef<Status(RedisTransaction&)> body) {
  RedisTransaction transaction(*parts_.storage, Deadline::After(parts_.runtime.clock.Now(), kRedisPatience),
                               shared_.memory);
  if (!transaction.BeginUntimed()) return std::nullopt;
  Status status = body(transaction);
  transaction.Release();
  if (status.code() == StatusCode::kNotLeader || status.code() == StatusCode::kConflict) return std::nullopt;
  return status;
}

Status RedisService::Read(FunctionRef<Status(RedisTransaction&)> body) {
  const std::optional<Status> untimed = ReadUntimed(body);
  return untimed ? *untimed : Atomically({}, body);
}

Status RedisService::Attempt(RedisTransaction& transaction, FunctionRef<Status(RedisTransaction&)> body) {
  const bool is_only_writer = !parts_.storage->replicated();
  if (sweeper_ != nullptr || is_only_writer) transaction.ListChanges();
  Status status = body(transaction);
  if (status.ok()) status = transaction.Commit();
  if (!status.ok() && status.code() != StatusCode::kUnknownOutcome) return status;
  WakeBlockedClients(transaction.pushed());
  if (sweeper_ != nullptr) sweeper_->OnCommit(transaction.changes());
  if (is_only_writer) changes_->OnLocalCommit(transaction, status.ok());
  return status;
}

Status RedisService::Atomically(const std::vector<Bytes>& turns, FunctionRef<Status(RedisTransaction&)> body) {
  return Atomically(turns, body, [] {});
}

Status RedisService::Atomically(const std::vector<Bytes>& turns, FunctionRef<Status(RedisTransaction&)> body,
                                FunctionRef<void()> committed) {
  return Atomically(turns, body, committed, [](const Status&) { return true; });
}

Status RedisService::Atomically(const std::vector<Bytes>& turns, FunctionRef<Status(RedisTransaction&)> body,
                                FunctionRef<void()> committed, FunctionRef<bool(const Status&)> may_retry) {
  const Instant began = parts_.runtime.clock.Now();
  const Deadline deadline = Deadline::After(began, kRedisPatience);
  std::set<Bytes> wanted;         // Its turns, once there was a conflict.
  std::vector<Bytes> more_turns;  // The same, if they are more than `turns`.
  std::optional<RedisTurns::Turn> turn(std::in_place, shared_.turns, turns);
  if (!turn->Take(deadline)) return TurnsTakeTooLong();
  const Backoff pauses(kBackoffMin, kBackoffMax, random_.Split("backoff").Split(++operations_));
  int conflicts = 0;
  size_t keys_read = 0;
  bool needs_more_turns = false;
  const Status result = Retry(parts_.runtime, pauses, deadline, [&]() -> NextTry {
    if (needs_more_turns) {
      ORRERY_PROBE(parts_.runtime.probes, "redis.more_turns");
      turn->Release();  // Nobody who holds one waits for another.
      ClearInSlices(more_turns);
      for (const Bytes& place : wanted) PushInSlices(more_turns, place);
      turn.emplace(shared_.turns, more_turns);
      if (!turn->Take(deadline)) return TurnsTakeTooLong();
    }
    RedisTransaction transaction(*parts_.storage, deadline, shared_.memory);
    const std::vector<Bytes>& places = more_turns.empty() ? turns : more_turns;
    // Legal: any key may be taken for contended.
    if (!places.empty() && (conflicts > 0 || parts_.runtime.probes.Buggify("redis.reserve_early", 0.05))) {
      transaction.Reserve(places);
    }
    const bool is_late = conflicts > 0 && parts_.runtime.clock.Now() - began > kTimeBeforeIgnoringExpiries;
    if ((conflicts >= kConflictsBeforeIgnoringExpiries || is_late) && keys_read > kFewKeys)
      transaction.IgnoreExpiries();
    const Status status = Attempt(transaction, body);
    if (status.ok()) committed();
    // Busy: somebody's lock was in the way, or too much was going on.
    const bool again = status.code() == StatusCode::kConflict || status.code() == StatusCode::kBusy;
    if (!again || deadline.PassedAt(parts_.runtime.clock.Now()) || !may_retry(status)) {
      turn->Release();
      transaction.Release();
      return status;
    }
    ORRERY_PROBE(parts_.runtime.probes, "redis.conflict");
    conflicts += status.code() == StatusCode::kConflict ? 1 : 0;
    keys_read = std::max({keys_read, transaction.read().size(), transaction.expiries_relied_on()});
    // Some find out only underway which keys they write (FLUSHDB): now it is known whom they have to keep waiting.
    InsertPlaces(turns, wanted);
    const size_t known = wanted.size();
    InsertPlaces(transaction.written(), wanted);
    // A key that it only reads conflicts as well.
    if (!transaction.written().empty()) InsertPlaces(transaction.read(), wanted);
    transaction.Release();
    needs_more_turns = wanted.size() != known;
    return NextTry::Later(status);
  });
  turn->Release();
  ClearInSlices(wanted);
  ClearInSlices(more_turns);
  return result;
}

}  // namespace orrery
