#pragma once

#include <span>
#include <string_view>

#include "server/redis/commands/command.h"

/// Dispatches commands whose second word names a subcommand.
namespace orrery {

/// One entry in a command's table of subcommands.
struct RedisSubcommand {
  std::string_view name;  ///< In capitals.
  int arity = 2;          ///< As of RedisCommand.
  RedisRun run = nullptr;
  std::string_view usage;  ///< Its arguments, for HELP.
  std::string_view summary;
};

/// Runs the one of `subcommands` that word 1 names, or HELP. Suspends.
Status RunRedisSubcommand(RedisCall& call, std::span<const RedisSubcommand> subcommands);
/// Does not suspend.
bool HasRedisSubcommands(const RedisCommand& command);
/// The error for a subcommand that does not exist, or does not take these arguments. Does not suspend.
Status RedisBadSubcommand(const RedisCall& call);

}  // namespace orrery
