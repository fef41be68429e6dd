#pragma once

#include <set>
#include <vector>

#include "runtime/fiber/task.h"
#include "server/redis/data/dead_rows.h"
#include "server/redis/data/redis_transaction.h"
#include "server/redis/data/sweep_counts.h"

namespace orrery {

class RedisService;

/// Removes the dead rows (dead_rows.h) of a storage that only its service writes to. It reads all rows once, and then
/// follows the commits. In a cluster, server/cleanup does this. Owned by the service, which outlives it.
class RedisSweeper {
 public:
  explicit RedisSweeper(RedisService& service);

  /// Does not suspend.
  void Start();
  /// `changes`: of a transaction that has committed, or may have. May yield.
  void OnCommit(const std::vector<KeyValue>& changes);

  const RedisSweepCounts& counts() const { return counts_; }

 private:
  struct Portion {
    KeySpan visited;
    size_t rows = 0;
    std::set<Bytes> dead = {};
    RedisErased removed = {};
  };

  void Run();
  Result<Portion> Sweep(RedisTransaction& transaction, const std::vector<Bytes>& timers, const Bytes& from);
  /// Reads some of `span`, and returns where it has stopped.
  Result<Bytes> Visit(RedisTransaction& transaction, const KeySpan& span, Portion& portion);

  RedisService& service_;
  uint64_t seen_ms_ = 0;  ///< The start of its latest transaction.
  DueRanges due_;
  RedisWriteWatch writes_;
  RedisSweepCounts counts_;
  Task sweeping_;
};

}  // namespace orrery
