#include "redis/command.h"

namespace orrery {

std::span<const RedisCommand> RedisHyperLogLogCommands() {
  return {};
}

}  // namespace orrery
