#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "server/redis/data/slots.h"

/// The stores that serve Redis clients, and the slots that cluster clients are shown for each. Nothing here suspends.
namespace orrery {

/// A store that serves Redis clients.
struct RedisStore {
  uint64_t id = 0;
  std::string host = {};  ///< Without brackets. Empty: it listens on all interfaces and has no known name.
  int64_t port = 0;
  bool up = true;  ///< It answers, and is not cut off from the cluster.
  /// Lower for a better primary: its leader rank, and below that the time since when it has been up with that rank.
  uint64_t precedence = 0;
  /// The lowest id among the shards that share its address. Unlike `id`, it is the same whichever shard is asked.
  uint64_t first_shard = id;
  /// Where cluster clients are sent: its redis.cluster_address, or else the address above.
  std::string cluster_host = host;
  int64_t cluster_port = port;
  RedisSlots slots = {};  ///< The slots that it claimed in its last status.

  static constexpr int kTimeBits = 48;
  uint64_t rank() const { return precedence >> kTimeBits; }
  bool SharesAddress(const RedisStore& other) const {
    return !host.empty() && host == other.host && port == other.port;
  }
  /// The store that listens at "host:port". A wildcard host is replaced by that of `node_address`.
  static RedisStore At(uint64_t id, std::string_view address, std::string_view node_address = "");
  /// Takes its redis.cluster_address, unless that is empty. A wildcard host is replaced by `host`.
  void SetClusterAddress(std::string_view address);
};

/// What Redis Cluster calls a shard.
struct RedisSlotGroup {
  RedisSlots slots;
  std::vector<RedisStore> stores;  ///< Its primary first.
};

/// Divides all slots among those of `stores` that are up, of which the best primary must come first. With `spreads`,
/// each store of that one's rank gets a range. The result is in the order of the slots, and empty if no store is up.
std::vector<RedisSlotGroup> AssignRedisSlots(std::vector<RedisStore> stores, bool spreads);

}  // namespace orrery
