#include "redis/command.h"

namespace orrery {

std::span<const RedisCommand> RedisScriptCommands() {
  return {};
}

}  // namespace orrery
