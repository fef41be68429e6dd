#include "server/redis/session/all_commands.h"

#include "server/redis/lua/script_commands.h"

namespace orrery {

RedisCommandTable AllRedisCommands() {
  RedisCommandTable table;
  table.Add(RedisSessionCommands(), "connection");
  table.Add(RedisServerCommands(), "server");
  table.Add(RedisKeyCommands(), "generic");
  table.Add(RedisStringCommands(), "string");
  table.Add(RedisCounterCommands(), "string");
  table.Add(RedisHashCommands(), "hash");
  table.Add(RedisSetCommands(), "set");
  table.Add(RedisListCommands(), "list");
  table.Add(RedisSortedSetCommands(), "sorted-set");
  table.Add(RedisScoreRangeCommands(), "sorted-set");
  table.Add(RedisSortedSetUnionCommands(), "sorted-set");
  table.Add(RedisBitCommands(), "bitmap");
  table.Add(RedisBitFieldCommands(), "bitmap");
  table.Add(RedisRandomHashCommands(), "hash");
  table.Add(RedisRandomSetCommands(), "set");
  table.Add(RedisRandomSortedSetCommands(), "sorted-set");
  table.Add(RedisSortCommands(), "generic");
  table.Add(RedisStreamCommands(), "stream");
  table.Add(RedisChannelCommands(), "pubsub");
  table.Add(RedisCommonStringCommands(), "string");
  table.Add(RedisTopologyCommands(), "server");
  table.Add(RedisScriptCommands(), "scripting");
  table.Add(RedisHyperLogLogCommands(), "hyperloglog");
  table.Add(RedisFieldExpiryCommands(), "hash");
  table.Add(RedisGeoCommands(), "geo");
  table.Add(RedisGeoSearchCommands(), "geo");
  table.Add(RedisDumpCommands(), "generic");
  table.Add(RedisRestoreCommands(), "generic");
  table.Add(RedisObjectCommands(), "generic");
  table.Add(RedisFunctionCommands(), "scripting");
  return table;
}

}  // namespace orrery
