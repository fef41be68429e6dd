#include "redis/command.h"

namespace orrery {

std::span<const RedisCommand> RedisGroupCommands() {
  return {};
}

}  // namespace orrery
