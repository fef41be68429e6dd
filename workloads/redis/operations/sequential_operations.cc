#include "workloads/redis/operations/sequential_operations.h"

#include <algorithm>
#include <array>
#include <charconv>

#include "client/txn/region_caller.h"
#include "runtime/base/probe.h"
#include "runtime/clock.h"
#include "runtime/fiber/scheduler.h"
#include "runtime/fiber/task_group.h"
#include "runtime/runtime.h"
#include "server/redis/data/layout.h"
#include "workloads/admin/cluster_observer.h"
#include "workloads/redis/invariants/read_order_check.h"
#include "workloads/redis/sequential_model.h"

namespace orrery {
namespace {

using RoundKind = SequentialStep::Kind;

constexpr double kReadOrderShare = 0.4;
constexpr size_t kRoundConnections = 5;
constexpr size_t kStepsPerConnection = 4;
constexpr uint64_t kRoundTtlMsMax = 40;
/// Increments never reach the next step's number.
constexpr int64_t kRoundNumberGap = 100;
constexpr const char* kPassScript = R"(
  local value = redis.call('GET', KEYS[1])
  redis.call('SET', KEYS[2], ARGV[1])
  local time = redis.call('TIME')
  redis.call('PUBLISH', ARGV[2], ARGV[1])
  return {value, 'OK', time})";

std::optional<int64_t> RoundValueOf(const RedisAnswer& answer) {
  if (answer.kind == RedisAnswer::Kind::kNothing) return std::nullopt;
  int64_t number = answer.kind == RedisAnswer::Kind::kNumber ? answer.number : -1;
  std::from_chars(answer.text.data(), answer.text.data() + answer.text.size(), number);
  return number;
}

uint64_t MicrosecondsIn(const RedisAnswer& time) {
  if (time.parts.size() != 2) return 0;
  return static_cast<uint64_t>(RoundValueOf(time.parts[0]).value_or(0) * 1'000'000 +
                               RoundValueOf(time.parts[1]).value_or(0));
}

/// After two failed calls, a store runs commands itself for a while instead of sending them to their leader.
bool MayAvoidLeader(const ClusterObserver& cluster) {
  return cluster.Injections("error.rpc.") + cluster.Injections("timeout.redis.") > 0;
}

/// One run of the operation.
class SequentialRound {
 public:
  /// Regions are split at keys that sort between "order" and "zone".
  SequentialRound(const CommandOperations::Access& access, const Bytes& prefix, const Bytes& name)
      : access_(access),
        keys_{prefix + "order/" + name + "/a", prefix + "order/" + name + "/b", prefix + "zone/" + name},
        channel_(keys_.front()) {}

  Status Play(Random& random) {
    ORRERY_ASSIGN_OR_RETURN(RedisVisit subscriber, access_.connect(random.Below(kRoundConnections)));
    ORRERY_RETURN_IF_ERROR(subscriber.Ask({"SUBSCRIBE", channel_}, access_.deadline).status());
    std::vector<RedisVisit> visits;
    const uint64_t stores = 1 + random.Below(kRoundConnections);
    for (size_t i = 0; i < kRoundConnections; ++i) {
      ORRERY_ASSIGN_OR_RETURN(RedisVisit visit, access_.connect(random.Below(stores)));
      visits.push_back(std::move(visit));
    }
    ORRERY_RETURN_IF_ERROR(SetExpiringKeys(visits.front(), random));
    Runtime& runtime = access_.client.runtime;
    const Duration pause_max = microseconds(100 << random.Below(8));
    // Most steps use one key, so that they meet.
    const size_t favorite = random.Below(kSequentialKeys);
    Status failed;
    TaskGroup clients(runtime.domain, {"sequential", random.NextU64()}, kRoundConnections);
    for (size_t i = 0; i < kRoundConnections; ++i) {
      clients.Spawn({"connection", i}, [&, i, draws = random.Split(i)]() mutable {
        Status status;
        for (size_t step = 0; step < kStepsPerConnection && status.ok(); ++step) {
          runtime.scheduler.SleepFor(Duration(draws.Below(static_cast<uint64_t>(pause_max.count()))));
          const bool scripted = draws.Chance(0.7);
          status = Send(visits[i], Draw(favorite, draws), scripted);
        }
        if (!status.ok() && failed.code() != StatusCode::kCorruption) failed = status;
      });
    }
    clients.JoinAll();
    const Status drained = TakeMessages(subscriber);
    return failed.ok() || drained.code() == StatusCode::kCorruption ? drained : failed;
  }

  /// `cluster` may be null.
  std::vector<SequentialStep> Steps(const ClusterObserver* cluster) const {
    std::vector<SequentialStep> steps = steps_;
    for (SequentialStep& step : steps) {
      const auto holds_all = [&](const auto& region) {
        return std::ranges::all_of(
            step.keys, [&](size_t key) { return region.second.Contains(TxnRow(RedisPlace(0, keys_[key]))); });
      };
      step.spans_regions = cluster == nullptr || std::ranges::none_of(cluster->regions(), holds_all);
    }
    return steps;
  }

 private:
  Status SetExpiringKeys(RedisVisit& visit, Random& random) {
    for (size_t key = 0; key < kSequentialKeys; ++key) {
      if (random.Chance(0.6)) continue;
      ORRERY_ASSIGN_OR_RETURN(const RedisAnswer time, visit.Ask({"TIME"}, access_.deadline));
      const uint64_t expires_ms = MicrosecondsIn(time) / 1000 + 1 + random.Below(kRoundTtlMsMax);
      ORRERY_RETURN_IF_ERROR(Send(visit, {.kind = RoundKind::kSet, .keys = {key}, .expires_ms = expires_ms}, false));
    }
    return Status::Ok();
  }

  static SequentialStep Draw(size_t favorite, Random& random) {
    constexpr RoundKind kKinds[] = {RoundKind::kRead, RoundKind::kRead,      RoundKind::kRead,
                                    RoundKind::kSet,  RoundKind::kIncrement, RoundKind::kRenew,
                                    RoundKind::kPass, RoundKind::kPass,      RoundKind::kPass};
    const auto key = [&] { return random.Chance(0.4) ? favorite : random.Below(kSequentialKeys); };
    SequentialStep step{.kind = kKinds[random.Below(std::size(kKinds))], .keys = {key()}};
    if (step.kind == RoundKind::kPass) step.keys.push_back(key());
    if (step.kind == RoundKind::kRead && random.Chance(0.3)) step.keys = {0, 1, 2};
    return step;
  }

  Result<RedisAnswer> Ask(RedisVisit& visit, const SequentialStep& step, bool scripted) const {
    const Bytes& key = keys_[step.keys.front()];
    const Bytes& last = keys_[step.keys.back()];
    const Bytes number = std::to_string(step.number);
    const Deadline deadline = access_.deadline;
    switch (step.kind) {
      case RoundKind::kRead:
        return visit.Ask(step.keys.size() == 1 ? RedisWords{"GET", key} : RedisWords{"MGET", key, keys_[1], last},
                         deadline);
      case RoundKind::kSet:
        if (step.expires_ms == 0) return visit.Ask({"SET", key, number}, deadline);
        return visit.Ask({"SET", key, number, "PXAT", std::to_string(step.expires_ms)}, deadline);
      case RoundKind::kIncrement: return visit.Ask({"INCR", key}, deadline);
      case RoundKind::kRenew: return visit.Ask({"PEXPIREAT", key, std::to_string(kSequentialFarMs)}, deadline);
      case RoundKind::kPass: break;
    }
    if (scripted) return visit.Ask({"EVAL", kPassScript, "2", key, last, number, channel_}, deadline);
    const RedisCommands queued = {
        {"MULTI"}, {"GET", key}, {"SET", last, number}, {"TIME"}, {"PUBLISH", channel_, number}};
    ORRERY_RETURN_IF_ERROR(visit.Send(queued, deadline));
    for (size_t i = 0; i < queued.size(); ++i) ORRERY_RETURN_IF_ERROR(visit.TakeAnswer(deadline).status());
    return visit.Ask({"EXEC"}, deadline);
  }

  Status Send(RedisVisit& visit, SequentialStep step, bool scripted) {
    const size_t index = steps_.size();
    step.number = kRoundNumberGap * static_cast<int64_t>(index + 1);
    step.after = answered_;
    step.not_before_ms = told_ms_;
    steps_.push_back(step);
    const Result<RedisAnswer> answer = Ask(visit, step, scripted);
    // It had no effect, and so is like a read without a reply.
    if (answer.code() == StatusCode::kTimeout) steps_[index].kind = RoundKind::kRead;
    ORRERY_RETURN_IF_ERROR(answer.status());
    if (step.kind == RoundKind::kPass) {
      if (answer->parts.size() < 3) return {StatusCode::kCorruption, "a transaction returned " + answer->ToString()};
      step.reply.push_back(RoundValueOf(answer->parts[0]));
      step.time_us = MicrosecondsIn(answer->parts[2]);
      told_ms_ = std::max(told_ms_, step.time_us / 1000);
    } else if (answer->kind == RedisAnswer::Kind::kList) {
      for (const RedisAnswer& part : answer->parts) step.reply.push_back(RoundValueOf(part));
    } else if (step.kind != RoundKind::kSet) {
      step.reply.push_back(RoundValueOf(*answer));
    }
    step.answered = true;
    steps_[index] = std::move(step);
    answered_ |= 1U << index;
    return Status::Ok();
  }

  Status TakeMessages(RedisVisit& subscriber) {
    ORRERY_RETURN_IF_ERROR(subscriber.Send({{"PING"}}, access_.deadline));
    for (size_t place = 0;; ++place) {
      ORRERY_ASSIGN_OR_RETURN(const RedisAnswer told, subscriber.TakeAnswer(access_.deadline));
      if (told.parts.size() != 3) return Status::Ok();
      const auto step = std::ranges::find(steps_, RoundValueOf(told.parts[2]).value_or(0), &SequentialStep::number);
      if (step == steps_.end() || step->kind != RoundKind::kPass || step->message) {
        return {StatusCode::kCorruption, "nobody published " + told.ToString() + ", or it came twice"};
      }
      step->message = place;
    }
  }

  const CommandOperations::Access& access_;
  const std::array<Bytes, kSequentialKeys> keys_;
  const Bytes channel_;
  std::vector<SequentialStep> steps_;
  uint32_t answered_ = 0;
  uint64_t told_ms_ = 0;
};

}  // namespace

Status SequentialOperations::Run(const CommandOperations::Access& access, const Operation& operation) {
  Runtime& runtime = access.client.runtime;
  const ClusterObserver* const cluster = access.client.observer;
  const Instant began = runtime.clock.Now();
  const uint64_t elections = cluster == nullptr ? 0 : cluster->Elections();
  const Bytes name = std::to_string(ValueNumber(access.client.index, operation.ordinal));
  Random random = Random(operation.detail);
  if (random.Chance(kReadOrderShare)) {
    ORRERY_ASSIGN_OR_RETURN(std::string violation, CheckReadOrder(access, prefix_ + "order/" + name, random));
    if (misplaced_read_.empty()) misplaced_read_ = std::move(violation);
    return Status::Ok();
  }
  SequentialRound round(access, prefix_, name);
  Status status = round.Play(random);
  const Duration took = runtime.clock.Now() - began;
  const bool exact = cluster != nullptr && cluster->Elections() == elections && cluster->LongestCalm(took) >= took &&
                     !MayAvoidLeader(*cluster);
  if (status.ok()) ORRERY_PROBE(runtime.probes, "redis.sequential.judged");
  if (status.ok() && exact) ORRERY_PROBE(runtime.probes, "redis.sequential.judged_exactly");
  if (violation_.empty()) violation_ = JudgeSequential(round.Steps(cluster), exact);
  return status;
}

LawReport SequentialOperations::Judge() const {
  if (!misplaced_read_.empty()) return LawReport::Broken("redis-read-order", misplaced_read_);
  return violation_.empty() ? LawReport() : LawReport::Broken("redis-sequential", violation_);
}

}  // namespace orrery
