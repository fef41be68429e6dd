#include <fmt/core.h>

#include <algorithm>

#include "server/redis/commands/admin/commands.h"
#include "server/redis/commands/shared.h"
#include "server/redis/commands/subcommands.h"

// COMMAND: cluster clients find the keys of commands with it.

namespace orrery {
namespace {

bool IsPubSubCommand(const RedisCommand& command) {
  return (command.flags & kRedisPublishes) != 0 || command.name == "pubsub" || command.name.ends_with("subscribe");
}

/// Name, arity, flags, first key, last key, step; what RESP clients call an entry of COMMAND.
void DescribeCommand(const RedisCommand& command, RespWriter& reply) {
  constexpr std::pair<uint32_t, std::string_view> kNames[] = {{kRedisWrites, "write"},
                                                              {kRedisReads, "readonly"},
                                                              {kRedisBlocks, "blocking"},
                                                              {kRedisNoAuth, "no_auth"},
                                                              {kRedisNoScript | kRedisControl, "noscript"}};
  std::vector<std::string_view> flags;
  for (const auto& [flag, name] : kNames) {
    if ((command.flags & flag) != 0) flags.push_back(name);
  }
  const bool has_key_options = (command.flags & kRedisKeyOptions) != 0;
  if (command.counted_at != 0 || !command.halved_behind.empty() || has_key_options) flags.emplace_back("movablekeys");
  if (IsPubSubCommand(command)) flags.emplace_back("pubsub");
  reply.Array(10);
  reply.Bulk(command.name);
  reply.Integer(command.arity);
  reply.Set(flags.size());
  for (const std::string_view flag : flags) reply.Simple(flag);
  for (const int number : {command.first_key, command.last_key, command.key_step}) reply.Integer(number);
  for (int part = 0; part < 4; ++part) reply.Set(0);  // ACL categories, tips, key specifications, subcommands.
}

/// The index of the key behind the last STORE or STOREDIST of SORT or GEORADIUS. 0: there is none.
size_t TargetIn(const RedisCommand& command, std::span<const Bytes> words) {
  if ((command.flags & kRedisKeyOptions) == 0 || (command.flags & kRedisWrites) == 0) return 0;
  size_t target = 0;
  for (auto i = static_cast<size_t>(-command.arity); i + 1 < words.size(); ++i) {
    const bool stores = IsWord(words[i], "STORE") || IsWord(words[i], "STOREDIST");
    if (stores || IsWord(words[i], "BY") || IsWord(words[i], "GET")) ++i;
    if (stores) target = i;
  }
  return target;
}

Status ReplyCommandKeys(RedisCall& call) {
  const RedisCommand* command = call.size() > 2 ? call.shared.commands.Find(ToLower(call[2])) : nullptr;
  if (command == nullptr) return RedisError("ERR Invalid command specified");
  if (!command->TakesWords(call.size() - 2)) return RedisError("ERR Invalid number of arguments specified for command");
  const std::span<const Bytes> words = std::span(call.words).subspan(2);
  std::vector<size_t> keys = command->KeysIn(words);
  if (const size_t target = TargetIn(*command, words); target != 0) keys.push_back(target);
  if (keys.empty() && (command->flags & kRedisScript) == 0) return RedisError("ERR The command has no key arguments");
  call.reply.Array(keys.size());
  for (const size_t key : keys) call.reply.Bulk(words[key]);
  return Status::Ok();
}

/// COMMAND DOCS: the group of each command, and a summary that is derived from its entry.
void DocumentCommands(RedisCall& call) {
  std::map<std::string_view, const RedisCommand*> asked;
  if (call.size() == 2) asked = call.shared.commands.by_name();
  for (const Bytes& name : std::span(call.words).subspan(2)) {
    if (const RedisCommand* command = call.shared.commands.Find(ToLower(name))) asked.emplace(command->name, command);
  }
  call.reply.Map(asked.size());
  for (const auto& [name, command] : asked) {
    call.reply.Bulk(name);
    call.reply.Map(2);
    call.reply.Field(
        "summary", fmt::format("Arguments: {}{}", command->arity < 0 ? "at least " : "", std::abs(command->arity) - 1));
    call.reply.Field("group", RedisGroupOf(call.shared.commands, *command));
  }
}

}  // namespace

std::string_view RedisGroupOf(const RedisCommandTable& table, const RedisCommand& command) {
  if (IsPubSubCommand(command)) return "pubsub";
  if (command.name.starts_with('z')) return "sorted-set";
  return table.GroupOf(command);
}

Status RunRedisCommand(RedisCall& call) {
  const auto& commands = call.shared.commands.by_name();
  if (call.size() == 1 || (IsWord(call[1], "INFO") && call.size() == 2)) {
    call.reply.Array(commands.size());
    for (const auto& [name, command] : commands) DescribeCommand(*command, call.reply);
  } else if (IsWord(call[1], "COUNT") && call.size() == 2) {
    call.reply.Integer(static_cast<int64_t>(commands.size()));
  } else if (IsWord(call[1], "LIST") && call.size() == 2) {
    call.reply.Array(commands.size());
    for (const auto& [name, command] : commands) call.reply.Bulk(name);
  } else if (IsWord(call[1], "INFO")) {
    call.reply.Array(call.size() - 2);
    for (size_t i = 2; i < call.size(); ++i) {
      const RedisCommand* command = call.shared.commands.Find(ToLower(call[i]));
      command == nullptr ? call.reply.NullArray() : DescribeCommand(*command, call.reply);
    }
  } else if (IsWord(call[1], "DOCS")) {
    DocumentCommands(call);
  } else if (IsWord(call[1], "GETKEYS")) {
    return ReplyCommandKeys(call);
  } else {
    return RedisBadSubcommand(call);
  }
  return Status::Ok();
}

}  // namespace orrery
