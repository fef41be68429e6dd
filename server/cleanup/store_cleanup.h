#pragma once

#include <deque>
#include <optional>

#include "server/cleanup/cleaner.h"
#include "server/cleanup/cleanup_feed.h"
#include "server/cleanup/dead_redis_rows.h"
#include "server/cleanup/expired_raw_rows.h"
#include "server/store/txn/version_counts.h"

namespace orrery {

class MetricsText;
class PdClient;
class RpcClient;
class StoreData;

/// Owns and runs all cleanup tasks of a store (docs/operate/garbage-collection.md, "Finding what to remove"). Nothing
/// suspends.
class StoreCleanup {
 public:
  /// The arguments outlive it. `pd` is null in a cluster without a placement driver, where only raw rows expire.
  /// Requires: Raft has not started yet.
  StoreCleanup(StoreData& data, RpcClient& rpc, PdClient* pd);

  void WriteMetrics(MetricsText& text) const;
  VersionCounts& versions() { return versions_; }
  /// Null without a placement driver.
  const RedisSweepCounts* redis_counts() const { return redis_ ? &redis_->counts() : nullptr; }
  RedisEventSetting* redis_events() { return redis_ ? &redis_->events() : nullptr; }

 private:
  Runtime& runtime_;
  ExpiredRawRows raw_;
  VersionCounts versions_;
  std::optional<DeadRedisRows> redis_;
  std::optional<CleanupFeed> feed_;
  std::deque<Cleaner> cleaners_;
};

}  // namespace orrery
