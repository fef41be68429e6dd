#pragma once

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <tuple>
#include <vector>

#include "runtime/base/function_ref.h"
#include "runtime/base/request_stats.h"
#include "runtime/base/time.h"
#include "server/redis/commands/shared.h"
#include "server/redis/session/batches.h"

namespace orrery {

class MetricsText;
class RedisChangeFollower;
class RedisDoor;
class RedisForwarder;
class RedisForwardServer;
class RedisPushFollower;
class RedisRedelivery;
class RedisStorage;
class RedisSweeper;
class SlowLog;
class StageTimes;
class StallWatch;
struct RedisCoordination;
struct Runtime;

/// Redis' commands over somebody's transactions. Owned by the node.
class RedisService {
 public:
  struct Parts {
    Runtime& runtime;  ///< Outlives it.
    std::unique_ptr<RedisStorage> storage;
    std::string address;               ///< Where it is served.
    std::string cluster_address = {};  ///< Where it is a node of a Redis Cluster. Empty: nowhere.
    Bytes password = {};               ///< Empty: nobody needs one.
    /// BLPOP and BRPOP deliver at least once from lists whose keys begin with one of these.
    std::vector<std::string> redeliver_prefixes = {};
    /// Whether the rate of requests for a place is limited. May be empty.
    std::function<bool(const Bytes& place)> is_limited = {};
    /// As RedisShared's.
    std::function<bool()> has_version_3 = {};
    /// Whether the cluster's version has change feeds. Empty: yes.
    std::function<bool()> has_feed = {};
    /// Whether all stores take the replies to forwarded commands in parts. Empty: yes.
    std::function<bool()> has_reply_parts = {};
    /// As RedisShared's.
    std::function<bool()> knows_version = {};
    /// For all clients together: replies that they have not taken, and input that was not executed.
    size_t reply_bytes_max = size_t{128} << 20;
    size_t input_bytes_max = size_t{1} << 30;
    /// May be null. They outlive it.
    RequestStats* requests = nullptr;
    SlowLog* slow_log = nullptr;
    RedisCoordination* coordination = nullptr;  ///< Null: no other process serves the same data.
    Authority* authority = nullptr;             ///< Null: access control is off.
    StallWatch* stalls = nullptr;               ///< Null: clients have no other process to turn to.
    const RedisSweepCounts* sweeps = nullptr;   ///< Of whoever removes dead rows. Null: the service does.
    RedisEventSetting* events = nullptr;        ///< Likewise.
  };

  explicit RedisService(Parts parts);
  ~RedisService();

  /// Listens from now on. Errors name the address.
  Status Open();
  /// Replaces Parts::redeliver_prefixes, also for open connections. Unconfirmed pops are still redelivered. Does not
  /// suspend.
  void SetRedeliverPrefixes(std::vector<std::string> prefixes);
  /// Answers what was asked, and ends the connections. Suspends.
  void Drain(Deadline deadline);
  /// Writes the sweeper's counters and the memory of commands. Does not suspend.
  void WriteMetrics(MetricsText& text) const;

  // For sessions and the executor.

  /// Runs `body` in a transaction and commits that; again, as long as it meets others. `turns`: places that it writes
  /// to. Suspends. Errors: those of `body`; kTimeout and kConflict: it had no effect; kUnknownOutcome.
  Status Atomically(const std::vector<Bytes>& turns, FunctionRef<Status(RedisTransaction&)> body);
  /// The same. It calls `committed`, which may suspend, after a success and before the next writer's turn.
  Status Atomically(const std::vector<Bytes>& turns, FunctionRef<Status(RedisTransaction&)> body,
                    FunctionRef<void()> committed);
  /// The same, but it tries again only after errors that `may_retry` accepts.
  Status Atomically(const std::vector<Bytes>& turns, FunctionRef<Status(RedisTransaction&)> body,
                    FunctionRef<void()> committed, FunctionRef<bool(const Status&)> may_retry);
  /// Runs `body`, which only reads, without a timestamp. Nothing: it needs one. Suspends only for the disk.
  std::optional<Status> ReadUntimed(FunctionRef<Status(RedisTransaction&)> body);
  /// The same, with a timestamp if it needs one. Suspends. Errors as of Atomically.
  Status Read(FunctionRef<Status(RedisTransaction&)> body);
  /// Which jobs may share a transaction. No other command should wait for a script.
  enum class Lane : uint8_t { kReads, kWrites, kScripts };
  /// As RedisBatches::Run. `region`: led by this store, and home of all its keys; invalid otherwise.
  /// `far_origin`: the store of its client, if others should not wait for that; invalid otherwise.
  Status RunInBatch(Lane lane, RegionId region, StoreId far_origin, const RedisBatches::Job& job);
  /// Called whenever a client begins to wait for a key. Does not suspend.
  void FollowPushes();
  /// So that the ID of a client at another store names nobody here.
  uint64_t client_numbers_base() const;
  RedisChangeFollower& changes() { return *changes_; }
  /// A Redis error that says what to do. Does not suspend.
  Status CheckHasFeed() const;
  bool HasReplyParts() const { return !parts_.has_reply_parts || parts_.has_reply_parts(); }
  bool IsLimited(const Bytes& place) const { return parts_.is_limited && parts_.is_limited(place); }
  RedisStorage& storage() { return *parts_.storage; }
  /// Null: no other process serves the same data.
  RedisForwarder* forwarder() { return forwarder_.get(); }
  /// RedisPublisherStamp::publisher for a connection. 0 if all its transactions run here. Does not suspend.
  uint64_t PublisherOf(uint64_t client) const;
  /// May be null.
  StallWatch* stalls() { return parts_.stalls; }
  Runtime& runtime() { return parts_.runtime; }
  RedisShared& shared() { return shared_; }
  /// Null: every pop is final.
  RedisRedelivery* redelivery() { return redelivery_.get(); }
  /// Counts a command that has been answered.
  void CountCommand(std::string_view name, Duration took);
  /// Logs it if it was slow.
  void LogIfSlow(std::string_view name, const StageTimes& stages);

 private:
  Status Attempt(RedisTransaction& transaction, FunctionRef<Status(RedisTransaction&)> body);
  void WakeBlockedClients(const std::vector<RedisDigest>& keys);

  Parts parts_;
  Random random_;
  RedisShared shared_;
  uint64_t operations_ = 0;
  std::map<std::tuple<Lane, RegionId, StoreId>, RedisBatches> batches_;  ///< Those that have jobs, and a few more.
  std::unique_ptr<RedisScripts> scripts_;
  std::unique_ptr<RedisMonitor> monitor_;
  std::unique_ptr<RedisPushFollower> follower_;
  std::unique_ptr<RedisEventSetting> events_;
  std::unique_ptr<RedisChangeFollower> changes_;
  std::unique_ptr<RedisSweeper> sweeper_;
  std::unique_ptr<RedisRedelivery> redelivery_;
  std::unique_ptr<RedisForwarder> forwarder_;
  std::unique_ptr<RedisForwardServer> forward_server_;
  std::unique_ptr<RedisDoor> door_;
};

}  // namespace orrery
