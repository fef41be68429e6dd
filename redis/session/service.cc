#include "redis/session/service.h"

#include <algorithm>
#include <optional>
#include <set>

#include "client/backoff.h"
#include "protocol/resp/redis_door.h"
#include "redis/cluster/coordination.h"
#include "redis/cluster/push_follower.h"
#include "redis/commands/admin/monitor.h"
#include "redis/data/storage.h"
#include "redis/lua/scripts.h"
#include "redis/session/all_commands.h"
#include "redis/session/redelivery.h"
#include "redis/session/session.h"
#include "redis/session/sweeper.h"
#include "runtime/base/metrics.h"
#include "runtime/base/probe.h"
#include "runtime/clock.h"
#include "runtime/fiber/scheduler.h"
#include "runtime/fiber/stage_times.h"
#include "runtime/log.h"
#include "runtime/process.h"
#include "runtime/runtime.h"
#include "runtime/slow_log.h"

namespace orrery {
namespace {

constexpr Duration kBackoffMin = milliseconds(2);
constexpr Duration kBackoffMax = milliseconds(200);
/// One conflict may be chance, and is announced to other stores only if the attempt has cost so much.
constexpr Duration kCostlyAttempt = milliseconds(50);

template <class Places>
void InsertPlaces(const Places& places, std::set<Bytes>& into) {
  for (const Bytes& place : places) {
    into.insert(place);
    YieldAfterWork(WorkOfBytes(place.size()));
  }
}

/// False also if there are too many places to look through.
bool WritesUndeclared(const RedisTransaction& transaction, const std::vector<Bytes>& places) {
  if (std::max(places.size(), transaction.written().size()) > kRedisSmallContainer) return false;
  const std::set<ByteView> declared(places.begin(), places.end());
  return std::ranges::any_of(transaction.written(), [&](const Bytes& place) { return !declared.contains(place); });
}

Status TurnsTakeTooLong() {
  return Status(StatusCode::kTimeout, "timed out waiting for other writers of the same key");
}

}  // namespace

RedisService::RedisService(Parts parts)
    : parts_(std::move(parts)),
      random_(parts_.runtime.random.Split("redis")),
      shared_(AllRedisCommands(), random_.Split("shared"), parts_.password, parts_.address) {
  shared_.authority = parts_.authority;
  shared_.memory = &parts_.runtime.process.memory();
  if (parts_.sweeps == nullptr) sweeper_ = std::make_unique<RedisSweeper>(*this);
  shared_.sweeps = sweeper_ == nullptr ? parts_.sweeps : &sweeper_->counts();
  const auto atomically = [this](FunctionRef<Status(RedisTransaction&)> body) { return Atomically({}, body); };
  monitor_ = std::make_unique<RedisMonitor>(parts_.runtime, atomically, parts_.requests);
  shared_.monitor = monitor_.get();
  scripts_ = std::make_unique<RedisScripts>(parts_.runtime);
  shared_.scripts = scripts_.get();
  if (const RedisCoordination* stores = parts_.coordination; stores != nullptr) {
    follower_ = std::make_unique<RedisPushFollower>(parts_.runtime, stores->self, stores->rpc, shared_.waits);
  }
}

RedisService::~RedisService() = default;

Status RedisService::Open() {
  const auto make_session = [this] { return std::make_unique<RedisCommandSession>(*this); };
  if (!parts_.redeliver_prefixes.empty())
    redelivery_ = std::make_unique<RedisRedelivery>(*this, parts_.redeliver_prefixes);
  RedisDoorOptions options;
  options.connection.reply_total_bytes_max = parts_.reply_bytes_max;
  options.connection.ahead_total_bytes_max = parts_.input_bytes_max;
  ORRERY_ASSIGN_OR_RETURN(door_, RedisDoor::Open(parts_.runtime, parts_.address, make_session, options));
  if (sweeper_ != nullptr) sweeper_->Start();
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

void RedisService::CountCommand(std::string_view name, Duration took) {
  monitor_->requests.Of(name).Add(took);
}

void RedisService::CountError(std::string_view name) {
  ++monitor_->requests.Of(name).errors;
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

Status RedisService::Attempt(const std::vector<Bytes>& places, RedisTransaction& transaction,
                             FunctionRef<Status(RedisTransaction&)> body, Deadline deadline, Losses& losses) {
  std::optional<RedisClusterTurns::Turn> turn;
  if (parts_.coordination != nullptr && !places.empty()) {
    RedisClusterTurns& turns = parts_.coordination->turns;
    // Legal: turns are advisory, and any key may be taken for contended.
    if (losses.count > 1 || losses.last_took >= kCostlyAttempt ||
        parts_.runtime.probes.Buggify("redis.announce_early", 0.3)) {
      turns.Announce(places, losses.last_took);
    }
    // Half of the time that is left is kept for the transaction.
    const Instant now = parts_.runtime.clock.Now();
    turn.emplace(turns).Take(places, losses.last_took, Deadline::After(now, (deadline.at() - now) / 2));
  }
  const Instant began = parts_.runtime.clock.Now();
  if (sweeper_ != nullptr) transaction.ListChanges();
  Status status = body(transaction);
  // A script may write keys that it has not declared. Without their turn, the nearest store would win every conflict.
  if (status.ok() && parts_.coordination != nullptr && !(turn && turn->asked()) && !losses.gave_way &&
      parts_.coordination->turns.AnyContended(transaction.written()) && WritesUndeclared(transaction, places)) {
    ORRERY_PROBE(parts_.runtime.probes, "redis.turn.found_late");
    losses.gave_way = true;
    return Status(StatusCode::kConflict, "other stores are waiting to lock a key");
  }
  if (status.ok()) status = transaction.Commit();
  if (status.code() == StatusCode::kConflict) {
    // To lose within a turn means that some store does not know of the contention.
    losses.count += turn && turn->asked() ? 2 : 1;
    losses.last_took = parts_.runtime.clock.Now() - began;
  }
  if (!status.ok() && status.code() != StatusCode::kUnknownOutcome) return status;
  WakeBlockedClients(transaction.pushed());
  if (sweeper_ != nullptr) sweeper_->OnCommit(transaction.changes());
  return status;
}

Status RedisService::Atomically(const std::vector<Bytes>& turns, FunctionRef<Status(RedisTransaction&)> body) {
  return Atomically(turns, body, [](const Status&) { return true; });
}

Status RedisService::Atomically(const std::vector<Bytes>& turns, FunctionRef<Status(RedisTransaction&)> body,
                                FunctionRef<bool(const Status&)> may_retry) {
  const Deadline deadline = Deadline::After(parts_.runtime.clock.Now(), kRedisPatience);
  std::optional<RedisTurns::Turn> turn(std::in_place, shared_.turns, turns);
  if (!turn->Take(deadline)) return TurnsTakeTooLong();
  Backoff backoff(kBackoffMin, kBackoffMax, random_.Split("backoff").Split(++operations_));
  std::set<Bytes> wanted;         // Its turns, once there was a conflict.
  std::vector<Bytes> more_turns;  // The same, if they are more than `turns`.
  Losses losses;
  while (true) {
    RedisTransaction transaction(*parts_.storage, deadline, shared_.memory);
    // Legal: reading ahead changes no reply.
    if (parts_.runtime.probes.Buggify("redis.rows.always_ahead", 0.7)) transaction.EnableReadAhead();
    const Status status = Attempt(more_turns.empty() ? turns : more_turns, transaction, body, deadline, losses);
    // Busy: somebody's lock was in the way, or too much was going on.
    const bool again = status.code() == StatusCode::kConflict || status.code() == StatusCode::kBusy;
    if (!again || deadline.PassedAt(parts_.runtime.clock.Now()) || !may_retry(status)) {
      turn->Release();
      transaction.Release();
      ClearInSlices(wanted);
      ClearInSlices(more_turns);
      return status;
    }
    ORRERY_PROBE(parts_.runtime.probes, "redis.conflict");
    parts_.runtime.scheduler.SleepFor(backoff.Next());
    // Some find out only underway which keys they write (FLUSHDB): now it is known whom they have to keep waiting.
    InsertPlaces(turns, wanted);
    const size_t known = wanted.size();
    InsertPlaces(transaction.written(), wanted);
    // A key that it only reads conflicts as well.
    if (!transaction.written().empty()) InsertPlaces(transaction.read(), wanted);
    transaction.Release();
    if (wanted.size() == known) continue;
    ORRERY_PROBE(parts_.runtime.probes, "redis.more_turns");
    turn->Release();  // Nobody who holds one waits for another.
    ClearInSlices(more_turns);
    for (const Bytes& place : wanted) PushInSlices(more_turns, place);
    turn.emplace(shared_.turns, more_turns);
    if (!turn->Take(deadline)) return TurnsTakeTooLong();
  }
}

}  // namespace orrery
