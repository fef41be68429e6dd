#pragma once

#include <optional>

#include "runtime/base/time.h"
#include "runtime/fiber/task.h"
#include "server/redis/data/events.h"

namespace orrery {

class RedisStorage;
class RedisTransaction;
struct Runtime;

/// One process's cached copy of notify-keyspace-events, which is stored in a row. The process that changes the row
/// keeps notifying the others until their copies have expired. Only Read suspends.
class RedisEventSetting {
 public:
  static constexpr Duration kTtl = minutes(1);

  /// The arguments outlive it.
  RedisEventSetting(Runtime& runtime, RedisStorage& storage) : runtime_(runtime), storage_(storage) {}

  /// Nothing before the first successful read.
  const std::optional<RedisEventFlags>& known() const { return known_; }
  /// Reads the row in the background, unless the copy is recent.
  void Refresh();
  /// Refreshes, and says which events to record. All, while it does not know: listeners filter them.
  RedisEventFlags ForWriter();
  /// Takes two seconds at most. Errors of a transaction.
  Status Read();
  /// A transaction has just committed this value.
  void Adopt(RedisEventFlags flags);

 private:
  Runtime& runtime_;
  RedisStorage& storage_;
  std::optional<RedisEventFlags> known_;
  Instant as_of_ = Instant::Min();  ///< The copy is no older than this.
  Task reading_;
};

/// Errors of the transaction. Suspends.
Status WriteRedisEventSetting(RedisTransaction& transaction, RedisEventFlags flags);

}  // namespace orrery
