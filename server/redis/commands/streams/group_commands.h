#pragma once

#include "server/redis/commands/command.h"

/// The commands of consumer groups, each a RedisRun.
namespace orrery {

Status RunXack(RedisCall& call);
Status RunXautoclaim(RedisCall& call);
Status RunXclaim(RedisCall& call);
Status RunXgroup(RedisCall& call);
Status RunXinfo(RedisCall& call);
Status RunXpending(RedisCall& call);
Status RunXreadgroup(RedisCall& call);

}  // namespace orrery
