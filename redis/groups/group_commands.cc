#include "redis/groups/group_commands.h"

#include "redis/arguments.h"

namespace orrery {
namespace {

std::string ContainerName(const RedisCall& call) {
  return call.command.name == "xgroup" ? "XGROUP" : "XINFO";
}

Status WrongSubcommandCount(const RedisCall& call) {
  return RedisError("ERR wrong number of arguments for '" + Bytes(call.command.name) + "|" + ToLower(call[1]) +
                    "' command");
}

void ReplySubcommandHelp(RedisCall& call, std::span<const RedisStreamSubcommand> subcommands) {
  call.reply.Array(1 + 2 * subcommands.size());
  call.reply.Simple(ContainerName(call) + " takes these subcommands:");
  for (const RedisStreamSubcommand& subcommand : subcommands) {
    call.reply.Simple(Bytes(subcommand.name).append(" ").append(subcommand.usage));
    call.reply.Simple(Bytes("    ").append(subcommand.summary));
  }
}

constexpr RedisCommand kGroupCommands[] = {
    {"xack", -4, kRedisWrites, RunXack, 1, 1, 1},
    {"xautoclaim", -6, kRedisWrites, RunXautoclaim, 1, 1, 1},
    {"xclaim", -6, kRedisWrites, RunXclaim, 1, 1, 1},
    {"xgroup", -2, kRedisWrites, RunXgroup, 2, 2, 1},
    {"xinfo", -2, kRedisReads, RunXinfo, 2, 2, 1},
    {"xpending", -3, kRedisReads, RunXpending, 1, 1, 1},
    {"xreadgroup", -7, kRedisWrites | kRedisBlocks, RunXreadgroup, 0, 0, 0, 0, "STREAMS"},
};

}  // namespace

Status RunStreamSubcommand(RedisCall& call, std::span<const RedisStreamSubcommand> subcommands) {
  for (const RedisStreamSubcommand& subcommand : subcommands) {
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

Status BadStreamSubcommandOptions(const RedisCall& call) {
  return RedisError("ERR unknown subcommand or wrong number of arguments for '" + EchoedWord(call[1]) + "'. Try " +
                    ContainerName(call) + " HELP.");
}

std::span<const RedisCommand> RedisGroupCommands() {
  return kGroupCommands;
}

}  // namespace orrery
