#pragma once

#include "server/redis/commands/command_table.h"

namespace orrery {

/// Every command that Orrery implements. Does not suspend.
RedisCommandTable AllRedisCommands();

}  // namespace orrery
