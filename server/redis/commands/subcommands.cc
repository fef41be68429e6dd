#include "server/redis/commands/subcommands.h"

#include <algorithm>

#include "server/redis/commands/arguments.h"

namespace orrery {
namespace {

constexpr std::string_view kContainersWithHelp[] = {"acl", "function", "object", "script", "xgroup", "xinfo"};
constexpr std::string_view kOtherContainers[] = {"client", "cluster", "command",  "config", "latency",
                                                 "memory", "pubsub",  "sentinel", "slowlog"};

std::string ContainerName(const RedisCall& call) {
  std::string name(call.command.name);
  std::ranges::transform(name, name.begin(), [](char letter) { return static_cast<char>(letter - 'a' + 'A'); });
  return name;
}

Status WrongSubcommandCount(const RedisCall& call) {
  return RedisError("ERR wrong number of arguments for '" + Bytes(call.command.name) + "|" + ToLower(call[1]) +
                    "' command");
}

void ReplySubcommandHelp(RedisCall& call, std::span<const RedisSubcommand> subcommands) {
  call.reply.Array(1 + 2 * subcommands.size());
  call.reply.Simple(ContainerName(call) + " takes these subcommands:");
  for (const RedisSubcommand& subcommand : subcommands) {
    call.reply.Simple(Bytes(subcommand.name).append(" ").append(subcommand.usage));
    call.reply.Simple(Bytes("    ").append(subcommand.summary));
  }
}

}  // namespace

Status RunRedisSubcommand(RedisCall& call, std::span<const RedisSubcommand> subcommands) {
  for (const RedisSubcommand& subcommand : subcommands) {
    if (!IsWord(call[1], subcommand.name)) continue;
    const bool fits = RedisCommand{.arity = subcommand.arity}.TakesWords(call.size());
    return fits ? subcommand.run(call) : WrongSubcommandCount(call);
  }
  if (!IsWord(call[1], "HELP")) {
    return RedisError("ERR unknown subcommand '" + EchoedWord(call[1]) + "'. Try " + ContainerName(call) + " HELP.");
  }
  if (call.size() != 2) return WrongSubcommandCount(call);
  ReplySubcommandHelp(call, subcommands);
  return Status::Ok();
}

bool HasRedisSubcommands(const RedisCommand& command) {
  return command.first_key != 1 &&
         std::ranges::count(kContainersWithHelp, command.name) + std::ranges::count(kOtherContainers, command.name) !=
             0;
}

Status RedisBadSubcommand(const RedisCall& call) {
  const bool has_help = std::ranges::count(kContainersWithHelp, call.command.name) != 0;
  return RedisError("ERR unknown subcommand or wrong number of arguments for '" + EchoedWord(call[1]) + "'." +
                    (has_help ? " Try " + ContainerName(call) + " HELP." : ""));
}

}  // namespace orrery
