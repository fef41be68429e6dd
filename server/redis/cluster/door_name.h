#pragma once

#include <string>
#include <string_view>

namespace orrery {

/// Redis' clients in a store's configuration: StoreConfig::doors.
inline constexpr char kRedisDoor[] = "redis";
/// The door at redis.cluster_address. A store has it only beside kRedisDoor.
inline constexpr char kRedisClusterDoor[] = "redis-cluster";

inline bool IsRedisDoor(std::string_view door) {
  return door == kRedisDoor || door == kRedisClusterDoor;
}

/// The address that a value of redis.cluster_address stands for. A port alone gets the host of `redis_address`.
inline std::string RedisClusterAddressOf(const std::string& setting, const std::string& redis_address) {
  return setting.find(':') != std::string::npos ? setting
                                                : redis_address.substr(0, redis_address.rfind(':') + 1) + setting;
}

/// The flag or key that sets a door's address, for messages.
inline std::string OptionOfDoor(std::string_view door) {
  return door == kRedisClusterDoor ? "redis.cluster_address" : "--" + std::string(door) + "-address";
}

}  // namespace orrery
