#include "workloads/redis/operations/cache_operations.h"

#include <fmt/format.h>

#include <algorithm>
#include <optional>

#include "runtime/base/probe.h"
#include "runtime/clock.h"
#include "runtime/fiber/scheduler.h"
#include "runtime/runtime.h"
#include "server/redis/commands/arguments.h"
#include "workloads/admin/cluster_observer.h"
#include "workloads/admin/undisturbed.h"
#include "workloads/redis/link.h"
#include "workloads/redis/operations/cache_bounds.h"

namespace orrery {
namespace {

constexpr double kTurnsEventsOnShare = 0.3;
constexpr double kDrawnCommandsShare = 0.6;
/// A store that has missed the setting for notifications learns it within a few seconds.
constexpr Duration kEventSettingSpreads = seconds(5);
/// Longer than a lock that is left behind holds the feed back.
constexpr Duration kEventDelayMax = seconds(4);

}  // namespace

class CacheOperations::Trial {
 public:
  Trial(CacheOperations& all, const Access& access, Bytes key, Random random)
      : all_(all), access_(access), runtime_(access.client.runtime), key_(std::move(key)), random_(random) {}

  /// Returns what is still missing after the wait; empty if nothing is.
  Result<std::string> Run() {
    const ClusterObserver* const cluster = access_.client.observer;
    // Each trial tells all stores of the setting again, but a store may shed one request.
    std::optional<Undisturbed> undisturbed;
    if (cluster != nullptr && all_.heard_ >= 2) undisturbed.emplace(access_.client);
    ORRERY_ASSIGN_OR_RETURN(RedisVisit reader, access_.connect(0));
    ORRERY_ASSIGN_OR_RETURN(RedisVisit writer, access_.connect(random_.Below(3)));
    ORRERY_RETURN_IF_ERROR(Prepare(reader, writer));
    ORRERY_RETURN_IF_ERROR(Race(reader, writer));
    const Instant written = runtime_.clock.Now();
    const Instant last_event_poll = std::min(access_.deadline.at() - 2 * kCachePoll, written + kStaleCacheMax);
    // A reply to a poll follows all invalidations that the store has sent before.
    int late_polls = 0;
    for (Instant polled = written; is_stale() || (lacks_events() && polled < last_event_poll);) {
      runtime_.scheduler.SleepFor(kCachePoll);
      polled = runtime_.clock.Now();
      const Deadline deadline = Deadline::At(std::max(access_.deadline.at(), polled + kCachePollPatience));
      ORRERY_RETURN_IF_ERROR(reader.Send({{"PING"}}, deadline));
      ORRERY_RETURN_IF_ERROR(TakeReply(reader, deadline).status());
      if (!is_stale() || polled - written < kStaleCacheMax) continue;
      if (cluster == nullptr) break;
      // A store that was paused may answer one poll before it looks at the time.
      if (!WasCalm(Duration()) && ++late_polls < 2) continue;
      Require(false, "is stale in a cache beyond the bound");
      break;
    }
    if (listens_ && !lacks_events()) ++all_.heard_;
    if (!is_stale() && !lacks_events()) return std::string();
    // An expiry waits for the cluster's time, which may stand still.
    const bool lacks_writes = listens_ && std::ranges::count(received_, "incrby") < increments_;
    const bool is_due = undisturbed && undisturbed->holds() && WasCalm(kEventSettingSpreads) &&
                        runtime_.clock.Now() - written >= kEventDelayMax;
    Require(!lacks_writes || !is_due, "lacks the event of a write");
    return Printable(key_) + (is_stale() ? " is stale in a cache" : " lacks events");
  }

 private:
  /// During the trial, and for so long before it.
  bool WasCalm(Duration before) const {
    const Duration span = runtime_.clock.Now() - began_ + before;
    return access_.client.observer->LongestCalm(span) >= span;
  }
  bool is_stale() const { return cached_ && (*cached_ < increments_ || (expires_ && *cached_ > 0)); }
  bool lacks_events() const { return listens_ && received_.size() < expected_.size(); }
  void Require(bool holds, const std::string& otherwise) {
    if (!holds && all_.violation_.empty()) all_.violation_ = "the key " + Printable(key_) + " " + otherwise;
  }

  /// kVersionMismatch: the cluster is not upgraded.
  Status Prepare(RedisVisit& reader, RedisVisit& writer) {
    ORRERY_RETURN_IF_ERROR(reader.Ask({"HELLO", "3"}, access_.deadline).status());
    RedisWords tracking = {"CLIENT", "TRACKING", "ON"};
    if (random_.Chance(0.3)) tracking.insert(tracking.end(), {"BCAST", "PREFIX", key_});
    ORRERY_RETURN_IF_ERROR(AskUpgradedCluster(reader, tracking, access_.deadline));
    all_.announces_ |= random_.Chance(kTurnsEventsOnShare);
    if (!all_.announces_) return Status::Ok();
    const RedisWords announce = {"CONFIG", "SET", "notify-keyspace-events", "KA"};
    ORRERY_RETURN_IF_ERROR(AskUpgradedCluster(writer, announce, access_.deadline));
    listens_ = true;
    ORRERY_RETURN_IF_ERROR(reader.Send({{"SUBSCRIBE", "__keyspace@0__:" + key_}}, access_.deadline));
    return TakeReply(reader, access_.deadline).status();
  }

  /// Each read races with a write.
  Status Race(RedisVisit& reader, RedisVisit& writer) {
    for (uint64_t left = 1 + random_.Below(3); left > 0; --left) {
      ++increments_;
      expected_.emplace_back("incrby");
      ORRERY_RETURN_IF_ERROR(reader.Send({{"GET", key_}}, access_.deadline));
      ORRERY_RETURN_IF_ERROR(writer.Send({{"INCR", key_}}, access_.deadline));
      ORRERY_RETURN_IF_ERROR(Cache(reader));
      ORRERY_ASSIGN_OR_RETURN(const RedisAnswer reply, writer.TakeAnswer(access_.deadline));
      ORRERY_RETURN_IF_ERROR(reply.Outcome());
      Require(reply.number == increments_ && *cached_ >= increments_ - 1 && *cached_ <= increments_,
              fmt::format("was read as {} while increment {} made it {}", *cached_, increments_, reply.number));
      // It changes nothing, so it has no event.
      if (random_.Chance(0.3)) ORRERY_RETURN_IF_ERROR(writer.Ask({"SETNX", key_, "0"}, access_.deadline).status());
    }
    if (!random_.Chance(0.3)) return Status::Ok();
    expected_.insert(expected_.end(), {"expire", "expired"});
    ORRERY_RETURN_IF_ERROR(writer.Ask({"PEXPIRE", key_, "150"}, access_.deadline).status());
    expires_ = true;
    ORRERY_RETURN_IF_ERROR(reader.Send({{"GET", key_}}, access_.deadline));
    ORRERY_RETURN_IF_ERROR(Cache(reader));
    if (cached_ == 0) cached_.reset();  // It has expired already.
    return Status::Ok();
  }

  Status Cache(RedisVisit& reader) {
    ORRERY_ASSIGN_OR_RETURN(const RedisAnswer value, TakeReply(reader, access_.deadline));
    cached_ = ParseInteger(value.text).value_or(0);
    return Status::Ok();
  }

  /// Takes the pushes before it too.
  Result<RedisAnswer> TakeReply(RedisVisit& reader, Deadline deadline) {
    while (true) {
      ORRERY_ASSIGN_OR_RETURN(RedisAnswer answer, reader.TakeAnswer(deadline));
      ORRERY_RETURN_IF_ERROR(answer.Outcome());
      if (answer.parts.size() == 2 && answer.parts[0].Is("invalidate")) {
        cached_.reset();
      } else if (answer.parts.size() == 3 && answer.parts[0].Is("message")) {
        OnEvent(answer.parts[2].text);
      } else {
        return answer;
      }
    }
  }

  /// Events may be missing while a store has not learned of the setting.
  void OnEvent(const Bytes& name) {
    ORRERY_PROBE(runtime_.probes, "redis.event.received");
    received_.push_back(name);
    next_ = static_cast<size_t>(std::find(expected_.begin() + static_cast<ptrdiff_t>(next_), expected_.end(), name) -
                                expected_.begin());
    Require(next_ < expected_.size(),
            fmt::format("had the events {} of {}", fmt::join(received_, " "), fmt::join(expected_, " ")));
    next_ = std::min(next_ + 1, expected_.size());
    const bool is_outdated =
        cached_ && (name == "expired" ? *cached_ > 0 : *cached_ < std::ranges::count(received_, "incrby"));
    Require(!is_outdated, "was not invalidated before the event " + name);
  }

  CacheOperations& all_;
  const Access& access_;
  Runtime& runtime_;
  const Instant began_ = runtime_.clock.Now();
  const Bytes key_;
  Random random_;
  bool listens_ = false;
  bool expires_ = false;
  int64_t increments_ = 0;
  std::optional<int64_t> cached_;  ///< 0: the key was missing.
  std::vector<Bytes> expected_;
  std::vector<Bytes> received_;
  size_t next_ = 0;  ///< In `expected_`.
};

Status CacheOperations::Run(const Access& access, const Operation& operation) {
  const Bytes key = prefix_ + std::to_string(ValueNumber(access.client.index, operation.ordinal)) + ".";
  Random random = Random(operation.detail);
  if (random.Chance(kDrawnCommandsShare)) return CachingClient(access, key + "drawn/", random, drawn_).Run();
  return Trial(*this, access, key, random).Run().status();
}

Status CacheOperations::Finish(const Access& access, uint64_t attempt) {
  if (access.client.observer == nullptr) return Status::Ok();
  const Bytes key = prefix_ + "final" + std::to_string(attempt) + ".";
  Random random = access.client.random;
  const Result<std::string> missing = Trial(*this, access, key, random.Split(attempt)).Run();
  // RedisWorkload::WatchReplies reports this refusal if the cluster is finalized.
  if (missing.code() == StatusCode::kVersionMismatch) return Status::Ok();
  ORRERY_RETURN_IF_ERROR(missing.status());
  return missing->empty() ? Status::Ok() : Status(StatusCode::kTimeout, *missing);
}

LawReport CacheOperations::Judge() const {
  if (!violation_.empty()) return LawReport::Broken("redis-cache", violation_);
  if (!drawn_.stale.empty()) return LawReport::Broken("redis-cache-stale", drawn_.stale);
  return drawn_.own_write.empty() ? LawReport() : LawReport::Broken("redis-cache-own-write", drawn_.own_write);
}

}  // namespace orrery
