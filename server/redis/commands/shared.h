#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>

#include "runtime/base/probe.h"
#include "runtime/base/random.h"
#include "server/redis/cluster/store_state.h"
#include "server/redis/commands/admin/tracking.h"
#include "server/redis/commands/command.h"
#include "server/redis/commands/command_table.h"
#include "server/redis/data/errors.h"
#include "server/redis/data/sweep_counts.h"
#include "server/redis/data/turns.h"
#include "server/redis/data/waits.h"

namespace orrery {

class RedisClient;
class RedisEventSetting;
class RedisMonitor;
class RedisScripts;

/// The counts of connections, commands and key lookups in one process, which INFO reports.
struct RedisCounts {
  uint64_t connections = 0;  ///< Since the start.
  uint64_t connected = 0;    ///< Now.
  uint64_t commands = 0;
  uint64_t blocked = 0;  ///< Clients that wait for a key now.
  uint64_t hits = 0;     ///< Keys that read-only commands have found.
  uint64_t misses = 0;
};

/// The state of a connection that has sent a command, as CLIENT LIST and other connections see it.
struct RedisPeer {
  std::string address;
  const RedisChoices* choices;
  RedisClient* connection = nullptr;
  RedisWaits::Waiter* waiter = nullptr;  ///< While a blocking command runs.
  bool killed = false;
  int protocol = 2;  ///< As of its last answer, or of its last tracked read.
  const ByRedisTopic<std::set<Bytes>>* subscriptions = nullptr;

  // For CLIENT LIST.
  Instant connected = {};
  const RedisCommand* last_command = nullptr;
  Bytes last_subcommand = {};
  std::optional<size_t> queued = {};  ///< Commands since MULTI.
  size_t kept_bytes = 0;              ///< For those, and for the watched keys.
  Bytes library_name = {};            ///< By CLIENT SETINFO.
  Bytes library_version = {};

  size_t CountSubscriptions(RedisTopic topic) const {
    return subscriptions == nullptr ? 0 : (*subscriptions)[topic].size();
  }
  bool has_channels() const {
    using enum RedisTopic;
    return CountSubscriptions(kChannel) + CountSubscriptions(kPattern) + CountSubscriptions(kShardChannel) > 0;
  }
};

/// Follows the commits of all writers, for client-side caching and keyspace notifications. Both functions suspend. They
/// fail as a transaction does, or with a Redis error if the cluster is not upgraded.
class RedisChangeSource {
 public:
  virtual ~RedisChangeSource() = default;

  /// RedisShared::tracking gets all later commits, provided that a client starts tracking before the caller suspends.
  virtual Status Follow() = 0;
  /// Sets notify-keyspace-events at all stores, in a transaction of its own.
  virtual Status SetEventFlags(RedisEventFlags flags) = 0;
};

/// The state that all Redis connections of one process share.
struct RedisShared : RedisStoreState {
  RedisShared(RedisCommandTable table, Random shared_draws, Bytes password_wanted, std::string address_served)
      : RedisStoreState{.address = std::move(address_served), .cursors = RedisCursors(shared_draws.Split("cursors"))},
        commands(std::move(table)),
        password(std::move(password_wanted)),
        draws(shared_draws.Split("choices")) {}

  /// Whether keys may be given the formats of cluster version 3 (layout.h). Does not suspend.
  bool HasVersion3() const { return !has_version_3 || has_version_3(); }
  /// The error `words` for a feature that the cluster's version lacks; kUnavailable while that version is not known.
  Status VersionRefusal(std::string_view words) const {
    if (!knows_version || knows_version()) return RedisError(words);
    return {StatusCode::kUnavailable, "this store has not joined the cluster yet"};
  }

  const RedisCommandTable commands;
  const Bytes password;                      ///< Empty: nobody needs one.
  Authority* authority = nullptr;            ///< Null: access control is off.
  RedisMonitor* monitor = nullptr;           ///< Null outside of a RedisService.
  RedisScripts* scripts = nullptr;           ///< Likewise.
  MemoryAccount* memory = nullptr;           ///< Likewise.
  const RedisSweepCounts* sweeps = nullptr;  ///< Likewise.
  Probes* probes = nullptr;                  ///< Likewise.
  RedisEventSetting* events = nullptr;       ///< Likewise.
  RedisChangeSource* changes = nullptr;      ///< Likewise.
  bool refuses_cluster = false;              ///< CLUSTER fails, as at a standalone Redis.
  std::function<bool()> has_version_3;       ///< Empty: yes.
  std::function<bool()> knows_version;       ///< Likewise.
  RedisCounts counts;
  Random draws;                               ///< For commands that choose something.
  std::map<uint64_t, uint64_t> microseconds;  ///< What TIME says next in each recent millisecond.
  RedisTurns turns;
  RedisWaits waits;
  std::map<uint64_t, RedisPeer> peers;  ///< By the numbers of their connections.
  RedisTracking tracking{*this};
};

}  // namespace orrery
