#include "server/redis/commands/streams/group_commands.h"

namespace orrery {
namespace {

constexpr RedisCommand kGroupCommands[] = {
    {"xack", -4, kRedisWrites, RunXack, 1, 1, 1},
    {"xautoclaim", -6, kRedisWrites, RunXautoclaim, 1, 1, 1},
    {"xclaim", -6, kRedisWrites, RunXclaim, 1, 1, 1},
    {"xgroup", -2, kRedisWrites, RunXgroup, 2, 2, 1},
    {"xinfo", -2, kRedisReads, RunXinfo, 2, 2, 1},
    {"xpending", -3, kRedisReads, RunXpending, 1, 1, 1},
    {"xreadgroup", -7, kRedisWrites | kRedisBlocks | kRedisAwaitsStream, RunXreadgroup, 0, 0, 0, 0, "STREAMS"},
};

}  // namespace

std::span<const RedisCommand> RedisGroupCommands() {
  return kGroupCommands;
}

}  // namespace orrery
