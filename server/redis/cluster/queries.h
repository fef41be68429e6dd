#pragma once

#include <optional>
#include <set>
#include <span>
#include <vector>

#include "runtime/base/bytes.h"
#include "runtime/base/status.h"
#include "server/redis/data/channels.h"
#include "server/redis/data/events.h"

/// Cluster-wide queries about the cursors, subscriptions and scripts that each store keeps in memory. Stores that do
/// not answer are left out. Functions suspend unless stated otherwise.
namespace orrery {

class RedisRoster;
struct RedisStoreState;

/// The stores that a query covers.
enum class RedisReach : uint8_t {
  kCluster,
  kNode,  ///< This store, and the shards that share its address.
};

/// Gives another store a copy, so that the cursor outlives this one.
void ReplicateRedisCursor(RedisRoster& roster, uint64_t cursor, const Bytes& position);
/// nullopt: no store knows it.
std::optional<Bytes> FindRedisCursor(const RedisStoreState& shared, uint64_t cursor);

/// The names that have a subscriber. Requires: not kMonitor.
std::set<Bytes> ListRedisSubscriptions(const RedisStoreState& shared, RedisTopic topic, RedisReach reach);
/// For each of `channels`. Requires: kChannel or kShardChannel.
std::vector<uint64_t> CountRedisSubscribers(const RedisStoreState& shared, RedisTopic topic,
                                            std::span<const Bytes> channels, RedisReach reach);

/// Scripts run at the store that leads their keys, so both reach all stores. The latter returns whether any script ran.
void ForgetRedisScripts(const RedisStoreState& shared);
bool KillRedisScripts(const RedisStoreState& shared);

/// Sends the words of a CLIENT LIST, KILL or UNBLOCK to the shards that share this store's address, and returns all
/// their lines (RedisStoreState::act_on_clients).
Bytes ActOnRedisClientsOfOtherShards(const RedisStoreState& shared, std::span<const Bytes> words);

/// Tells the other stores the new value of notify-keyspace-events.
void SpreadRedisEventFlags(const RedisStoreState& shared, RedisEventFlags flags);

/// A Sentinel client has asked for the primary of this name, so all stores will announce a new one under it.
void AddRedisServiceName(RedisStoreState& shared, const Bytes& name);
/// The query that gives another store all such names. Does not suspend.
Bytes EncodeRedisServiceNames(const RedisStoreState& shared);

/// This store's answer to another. kCorruption: the query is malformed.
Result<Bytes> AnswerRedisQuery(RedisStoreState& shared, ByteView query);

}  // namespace orrery
