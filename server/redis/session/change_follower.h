#pragma once

#include <map>
#include <memory>
#include <span>

#include "runtime/fiber/task.h"
#include "server/redis/commands/shared.h"

namespace orrery {

class RedisService;

/// Turns the commits of all writers into invalidations and keyspace notifications for the clients of one service
/// (docs/use/redis/events.md). In a cluster it follows the change feed, while some client needs that. Owned by the
/// service, which outlives it.
class RedisChangeFollower final : public RedisChangeSource {
 public:
  explicit RedisChangeFollower(RedisService& service);

  Status Follow() override;
  Status SetEventFlags(RedisEventFlags flags) override;
  /// Another store has set them, perhaps a while ago. Suspends.
  void AdoptEventFlags(RedisEventFlags flags);

  /// Counts the subscriptions that notifications may reach. Does not suspend.
  void OnSubscription(uint64_t client, bool by_pattern, const Bytes& name, bool joins);
  /// After a client has subscribed. It gets the events of later commits, unless the cluster is unavailable. Suspends.
  void ServeSubscribers();
  /// Before a tracking client reads these keys. Suspends.
  void Track(uint64_t client, std::span<const Bytes> places);
  /// For storages without a feed: a transaction with listed changes has committed, or may have. Suspends.
  void OnLocalCommit(const RedisTransaction& transaction, bool is_certain);

 private:
  /// A timestamp of the cluster, and the local time just before it was requested.
  struct TimeSample {
    Timestamp taken;
    Instant asked;
  };

  Result<TimeSample> SampleTime();
  bool has_clients() const;
  bool needs_feed() const;
  void Start();
  void Run();
  Status ReadFeed();
  void DisconnectSubscribers();
  void Deliver(const RedisChangeBatch& batch);
  void Announce(const RedisEvent& event);
  void InvalidateByTime();

  RedisService& service_;
  Runtime& runtime_;
  RedisShared& shared_;
  std::map<uint64_t, size_t> subscriptions_;  ///< By client.
  std::unique_ptr<RedisChanges> feed_;        ///< Only Run resets it.
  TimeSample latest_;
  TimeSample awaited_;   ///< Which the feed is to pass next.
  Instant fresh_until_;  ///< No cache misses a commit from before.
  Condition opened_;
  Task running_;
  Task timing_;
  Instant reminds_until_;
  Task reminding_;
};

}  // namespace orrery
