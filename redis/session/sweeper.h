#pragma once

#include <optional>

#include "redis/data/redis_transaction.h"
#include "runtime/base/random.h"
#include "runtime/base/time.h"
#include "runtime/fiber/task.h"

namespace orrery {

class RedisService;

/// Removes keys that have expired, and rows that belong to no collection any more: readers do not see either. All
/// stores with a door share one walk over all databases; where it stands, and when it goes on, is a row among the data,
/// so that who takes the next portion is decided by transactions. Owned by the service, which outlives it.
class RedisSweeper {
 public:
  explicit RedisSweeper(RedisService& service);

  void Start();

  /// What one portion has done, and when the next is due, in milliseconds since 1970.
  struct Portion {
    size_t removed = 0;
    uint64_t next_ms = 0;
    uint64_t now_ms = 0;
    size_t foreign = 0;  ///< Rows that are not Redis data. They are left alone.
    Bytes first_foreign;
    /// Not empty: much was removed, and its taker goes on at once. This is the shared row as it has left it.
    Bytes claim;
  };
  /// Takes the next portion if it is due, or if nobody has taken one since the portion that made `claim`. Suspends.
  Result<Portion> Take(RedisTransaction& transaction, ByteView claim = {}) const;

 private:
  /// The key whose places the walk has come to.
  struct Key {
    Bytes place;
    std::optional<RedisRecord> record;  ///< nullopt: there is none, or it has just been removed.
    bool foreign = false;               ///< Its record is invalid, so nothing is known about its rows.
  };

  void Run();
  void Report(const Portion& portion);
  /// Removes what nobody sees of `rows`. Returns where the walk goes on: behind them, or behind the members that
  /// follow.
  Result<Bytes> Sweep(RedisTransaction& transaction, const std::vector<KeyValue>& rows, Portion& portion) const;

  RedisService& service_;
  Random random_;
  Instant next_warning_ = Instant::Min();
  Task sweeping_;
};

}  // namespace orrery
