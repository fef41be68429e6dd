#include "redis/command.h"

namespace orrery {

std::span<const RedisCommand> RedisTopologyCommands() {
  return {};
}

}  // namespace orrery
