#pragma once

#include <cstdint>
#include <deque>
#include <set>
#include <vector>

#include "runtime/base/function_ref.h"
#include "runtime/fiber/mutex.h"
#include "runtime/fiber/timer.h"
#include "server/redis/data/redis_transaction.h"

namespace orrery {

class RedisService;

/// Commands that come while others are under way share one transaction, which costs little more than one of them alone.
/// Each still takes effect as a whole or not at all, and its errors are its own. Only for commands that need nothing
/// but the records of their keys and a few members: nobody should wait for a long walk of somebody else's.
class RedisBatches {
 public:
  /// What one client asks for.
  struct Job {
    std::vector<Bytes> places;         ///< Of all its keys.
    std::vector<Bytes> expected = {};  ///< Those whose records it certainly reads.
    std::vector<RedisMemberHint> members = {};
    /// Runs once or several times. After an error it runs again, alone.
    FunctionRef<Status(RedisTransaction&)> body;
    FunctionRef<void()> committed;  ///< As for RedisService::Atomically.
  };

  /// Transactions of `service`, which outlives it. `writes`: its jobs do, and take turns at their keys.
  RedisBatches(RedisService& service, bool writes);

  /// As RedisService::Atomically. Suspends.
  Status Run(const Job& job);
  /// Whether nobody is in Run().
  bool idle() const { return callers_ == 0; }

 private:
  enum class Stage : uint8_t { kWaits, kRuns, kAlone, kDone };
  struct Entry {
    const Job& job;
    Stage stage = Stage::kWaits;
    Status status = {};
    Condition changed{"redis: a batch"};
  };
  /// Entries whose clients are gone are null.
  using Batch = std::vector<Entry*>;
  class Queued;
  class Running;

  /// Whether none of the places belongs to a batch under way or to somebody who came earlier and has to wait: `passed`,
  /// to which those of `job` are added if it has to wait, too.
  bool IsFree(const Job& job, std::set<Bytes>& passed) const;
  /// Whoever came first among those that need not wait for a batch under way. Null: nobody, or enough are under way.
  Entry* Next() const;
  /// Until when new jobs gather, because enough batches have just begun.
  Instant GathersUntil() const;
  void WakeNext();
  void Lead();
  Status RunTogether(Running& running);
  Status Prefetch(const Batch& batch, RedisTransaction& transaction);
  Status RunAlone(const Job& job);

  RedisService& service_;
  bool writes_;
  size_t at_once_max_;
  size_t callers_ = 0;
  std::deque<Entry*> waiting_;
  std::vector<Running*> running_;  ///< Oldest first.
  std::set<Bytes> busy_;           ///< What the batches under way write.
  Timer gathered_;                 ///< At GathersUntil().
};

}  // namespace orrery
