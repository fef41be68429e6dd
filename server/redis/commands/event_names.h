#pragma once

#include "server/redis/commands/command.h"

namespace orrery {

/// Runs the call's command. While keyspace notifications are on, it then adds the events that Redis has for what the
/// command wrote. Errors of the command. Suspends.
Status RunWithRedisEvents(RedisCall& call);
/// Whether somebody has decided which events this writing command has, if any. Does not suspend.
bool HasRedisEventRule(const RedisCommand& command);

}  // namespace orrery
