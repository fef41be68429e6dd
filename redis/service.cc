#include "redis/service.h"

#include <optional>
#include <set>

#include "client/backoff.h"
#include "redis/session.h"
#include "redis/storage.h"
#include "redis/sweeper.h"
#include "runtime/base/metrics.h"
#include "runtime/base/probe.h"
#include "runtime/clock.h"
#include "runtime/fiber/scheduler.h"
#include "runtime/fiber/stage_times.h"
#include "runtime/log.h"
#include "runtime/runtime.h"
#include "runtime/slow_log.h"
#include "server/door/redis/redis_door.h"

namespace orrery {
namespace {

constexpr Duration kBackoffMin = milliseconds(2);
constexpr Duration kBackoffMax = milliseconds(200);

template <class Places>
void InsertPlaces(const Places& places, std::set<Bytes>& into) {
  for (const Bytes& place : places) {
    into.insert(place);
    YieldAfterWork(WorkOfBytes(place.size()));
  }
}

Status TurnsTakeTooLong() {
  return Status(StatusCode::kTimeout, "others write to the same key all the time");
}

}  // namespace

RedisService::RedisService(Parts parts)
    : parts_(std::move(parts)),
      random_(parts_.runtime.random.Split("redis")),
      shared_(random_.Split("shared"), parts_.password, parts_.address) {}

RedisService::~RedisService() = default;

Status RedisService::Open() {
  const auto make_session = [this] { return std::make_unique<RedisCommandSession>(*this); };
  RedisDoorOptions options;
  options.connection.reply_total_bytes_max = parts_.reply_bytes_max;
  options.connection.ahead_total_bytes_max = parts_.input_bytes_max;
  ORRERY_ASSIGN_OR_RETURN(door_, RedisDoor::Open(parts_.runtime, parts_.address, make_session, options));
  sweeper_ = std::make_unique<RedisSweeper>(*this);
  sweeper_->Start();
  ORRERY_LOG(parts_.runtime.log, LogLevel::kInfo, "node", "serves Redis' clients at {}", door_->address());
  return Status::Ok();
}

void RedisService::Drain(Deadline deadline) {
  if (door_ != nullptr && !door_->Drain(deadline)) ORRERY_PROBE(parts_.runtime.probes, "redis.impatient");
}

void RedisService::WriteMetrics(MetricsText& text) const {
  text.Counter("orrery_redis_sweep_removed_rows_total", "Expired or orphaned Redis rows that were removed.");
  text.Add(shared_.counts.sweep_removed_rows);
  text.Counter("orrery_redis_sweep_foreign_rows_total",
               "Rows under the Redis prefix that were skipped as not Redis data.");
  text.Add(shared_.counts.sweep_foreign_rows);
  text.Counter("orrery_redis_sweep_failures_total", "Steps of the Redis sweeper that failed.");
  text.Add(shared_.counts.sweep_failures);
}

void RedisService::CountCommand(std::string_view name, Duration took) {
  if (parts_.requests != nullptr) parts_.requests->Of(name).Add(took);
}

void RedisService::CountError(std::string_view name) {
  if (parts_.requests != nullptr) ++parts_.requests->Of(name).errors;
}

void RedisService::LogIfSlow(std::string_view name, const StageTimes& stages) {
  if (parts_.slow_log == nullptr || !parts_.slow_log->IsSlow(stages.total())) return;
  parts_.slow_log->Write("Redis " + std::string(name), stages.total(), stages.ToString());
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
  std::set<Bytes> wanted;  // Its turns, once there was a conflict.
  while (true) {
    RedisTransaction transaction(*parts_.storage, deadline);
    Status status = body(transaction);
    if (status.ok()) status = transaction.Commit();
    // Busy: somebody's lock was in the way, or too much was going on.
    const bool again = status.code() == StatusCode::kConflict || status.code() == StatusCode::kBusy;
    if (!again || deadline.PassedAt(parts_.runtime.clock.Now()) || !may_retry(status)) {
      turn->Release();
      transaction.Release();
      ClearInSlices(wanted);
      return status;
    }
    ORRERY_PROBE(parts_.runtime.probes, "redis.conflict");
    parts_.runtime.scheduler.SleepFor(backoff.Next());
    // Some find out only underway which keys they write (FLUSHDB): now it is known whom they have to keep waiting.
    InsertPlaces(turns, wanted);
    const size_t known = wanted.size();
    InsertPlaces(transaction.written(), wanted);
    transaction.Release();
    if (wanted.size() == known) continue;
    ORRERY_PROBE(parts_.runtime.probes, "redis.more_turns");
    turn->Release();  // Nobody who holds one waits for another.
    std::vector<Bytes> places;
    for (const Bytes& place : wanted) PushInSlices(places, place);
    turn.emplace(shared_.turns, places);
    ClearInSlices(places);
    if (!turn->Take(deadline)) return TurnsTakeTooLong();
  }
}

}  // namespace orrery
