#pragma once

#include "server/redis/commands/arguments.h"
#include "server/redis/commands/command.h"
#include "server/redis/commands/command_table.h"
#include "server/redis/data/access.h"

/// The server commands that have a file of their own, and their shared helpers. Functions may suspend unless stated
/// otherwise.
namespace orrery {

Status RunRedisAcl(RedisCall& call);
Status RunRedisClient(RedisCall& call);
/// RedisStoreState::act_on_clients.
Result<Bytes> ActOnRedisClientsForOtherShard(RedisShared& shared, std::span<const Bytes> words);
/// The subcommands of CLIENT for client-side caching, and the error for all unknown ones.
Status RunRedisTracking(RedisCall& call);
Status RunRedisCommand(RedisCall& call);
Status RunRedisConfig(RedisCall& call);
Status RunRedisInfo(RedisCall& call);
Status RunRedisLatency(RedisCall& call);
Status RunRedisSlowLog(RedisCall& call);
inline Status RunRedisNothing(RedisCall& call) {
  return call.ReplyOk();
}
/// Whether CONFIG GET knows a setting of this name. None of them is secret. Does not suspend.
bool IsRedisSetting(ByteView name);
/// As COMMAND DOCS names it. Does not suspend.
std::string_view RedisGroupOf(const RedisCommandTable& table, const RedisCommand& command);
/// As clients see it. Does not suspend.
std::string RedisUserName(const RedisChoices& choices);
/// CLIENT SETNAME without a reply. kInvalidArgument for a bad name.
Status SetRedisClientName(RedisCall& call, const Bytes& name);

}  // namespace orrery
