#pragma once

#include <span>
#include <string_view>

#include "redis/command.h"

/// The commands of consumer groups, each a RedisRun.
namespace orrery {

Status RunXack(RedisCall& call);
Status RunXautoclaim(RedisCall& call);
Status RunXclaim(RedisCall& call);
Status RunXgroup(RedisCall& call);
Status RunXinfo(RedisCall& call);
Status RunXpending(RedisCall& call);
Status RunXreadgroup(RedisCall& call);

/// Of XGROUP or XINFO.
struct RedisStreamSubcommand {
  std::string_view name;  ///< In capitals.
  int arity = 2;          ///< As of RedisCommand.
  RedisRun run = nullptr;
  std::string_view usage;  ///< Its arguments, for HELP.
  std::string_view summary;
};
/// Runs the one of `subcommands` that word 1 names, or HELP. Suspends.
Status RunStreamSubcommand(RedisCall& call, std::span<const RedisStreamSubcommand> subcommands);
/// The error for options that the subcommand does not take.
Status BadStreamSubcommandOptions(const RedisCall& call);

}  // namespace orrery
