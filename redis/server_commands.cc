#include <fmt/core.h>

#include "redis/arguments.h"
#include "redis/backups.h"
#include "redis/shared.h"

// What people and libraries ask about the server.

namespace orrery {
namespace {

/// The settings that clients ask for, as they are.
constexpr std::pair<std::string_view, std::string_view> kSettings[] = {
    {"appendfsync", "always"},
    {"appendonly", "yes"},
    {"databases", "16"},
    {"maxmemory", "0"},
    {"maxmemory-policy", "noeviction"},
    {"proto-max-bulk-len", "8388608"},
    {"save", ""},
    {"timeout", "43200"},
};

Status Config(RedisCall& call) {
  if (!IsWord(call[1], "GET") || call.size() < 3) {
    return RedisError("ERR only CONFIG GET is served: the configuration stands in cluster.toml");
  }
  std::vector<std::pair<std::string_view, std::string_view>> found;
  for (const auto& setting : kSettings) {
    const auto asked = [&setting](const Bytes& pattern) { return MatchesGlob(ToLower(pattern), setting.first); };
    if (std::any_of(call.words.begin() + 2, call.words.end(), asked)) found.push_back(setting);
  }
  call.reply.Map(found.size());
  for (const auto& [name, value] : found) {
    call.reply.Bulk(name);
    call.reply.Bulk(value);
  }
  return Status::Ok();
}

/// Name, arity, flags, first key, last key, step; what RESP clients call an entry of COMMAND.
void DescribeCommand(const RedisCommand& command, RespWriter& reply) {
  constexpr std::pair<uint32_t, std::string_view> kNames[] = {
      {kRedisWrites, "write"}, {kRedisReads, "readonly"}, {kRedisBlocks, "blocking"}, {kRedisNoAuth, "no_auth"}};
  std::vector<std::string_view> flags;
  for (const auto& [flag, name] : kNames) {
    if ((command.flags & flag) != 0) flags.push_back(name);
  }
  reply.Array(6);
  reply.Bulk(command.name);
  reply.Integer(command.arity);
  reply.Set(flags.size());
  for (const std::string_view flag : flags) reply.Simple(flag);
  for (const int number : {command.first_key, command.last_key, command.key_step}) reply.Integer(number);
}

Status TellKeys(RedisCall& call) {
  const RedisCommand* command = call.size() > 2 ? call.shared.Find(ToLower(call[2])) : nullptr;
  if (command == nullptr) return RedisError("ERR Invalid command specified");
  if (!command->TakesWords(call.size() - 2)) return RedisError("ERR Invalid number of arguments specified for command");
  const std::vector<size_t> keys = command->KeysIn(std::span(call.words).subspan(2));
  if (keys.empty()) return RedisError("ERR The command has no key arguments");
  call.reply.Array(keys.size());
  for (const size_t key : keys) call.reply.Bulk(call[key + 2]);
  return Status::Ok();
}

Status Command(RedisCall& call) {
  const auto& commands = call.shared.commands();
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
      const RedisCommand* command = call.shared.Find(ToLower(call[i]));
      command == nullptr ? call.reply.NullArray() : DescribeCommand(*command, call.reply);
    }
  } else if (IsWord(call[1], "GETKEYS")) {
    return TellKeys(call);
  } else {
    return RedisError("ERR unknown subcommand or wrong number of arguments for '" + EchoedWord(call[1]) +
                      "'. Try COMMAND HELP.");
  }
  return Status::Ok();
}

Status NoBackupsHere() {
  return RedisError("ERR backups need `orrery redis --backup-dir`; for a cluster, use `orrery backup create`");
}

/// SCHEDULE, which some libraries always send, changes nothing: no other work could hold a backup up.
Status BackgroundSave(RedisCall& call) {
  const bool incremental = call.size() == 2 && IsWord(call[1], "INCREMENTAL");
  if (call.size() > 2 || (call.size() == 2 && !incremental && !IsWord(call[1], "SCHEDULE"))) return RedisSyntaxError();
  RedisBackups* const backups = call.transaction.backups();
  if (backups == nullptr) return NoBackupsHere();
  if (backups->state().is_running) return RedisError("ERR Background save already in progress");
  backups->Begin(incremental);
  call.reply.Simple("Background saving started");
  return Status::Ok();
}

Status LastSave(RedisCall& call) {
  const RedisBackups* const backups = call.transaction.backups();
  if (backups == nullptr) return NoBackupsHere();
  call.reply.Integer(static_cast<int64_t>(backups->state().taken_ms / 1000));
  return Status::Ok();
}

std::string BackupLines(const RedisBackups* backups) {
  if (backups == nullptr) return "";
  const RedisBackups::State& state = backups->state();
  return fmt::format(
      "rdb_bgsave_in_progress:{}\r\nrdb_last_save_time:{}\r\nrdb_last_bgsave_status:{}\r\nlast_backup_id:{}\r\n",
      state.is_running ? 1 : 0, state.taken_ms / 1000, state.has_failed ? "err" : "ok", state.id);
}

Status Info(RedisCall& call) {
  const RedisCounts& counts = call.shared.counts;
  const std::pair<std::string_view, std::string> sections[] = {
      {"Server", fmt::format("redis_version:7.0.0\r\nredis_mode:standalone\r\nserver_name:orrery\r\ntcp_address:{}\r\n",
                             call.shared.address)},
      {"Clients", fmt::format("connected_clients:{}\r\nblocked_clients:{}\r\n", counts.connected, counts.blocked)},
      {"Persistence", "loading:0\r\naof_enabled:1\r\n" + BackupLines(call.transaction.backups())},
      {"Stats", fmt::format("total_connections_received:{}\r\ntotal_commands_processed:{}\r\n"
                            "sweep_removed_rows:{}\r\nsweep_foreign_rows:{}\r\nsweep_failures:{}\r\n",
                            counts.connections, counts.commands, counts.sweep_removed_rows, counts.sweep_foreign_rows,
                            counts.sweep_failures)},
      {"Replication", "role:master\r\nconnected_slaves:0\r\n"},
      {"Cluster", "cluster_enabled:0\r\n"},
  };
  std::string text;
  for (const auto& [name, lines] : sections) {
    const auto asked = [section = name](const Bytes& word) {
      return ToLower(word) == ToLower(section) || IsWord(word, "ALL") || IsWord(word, "DEFAULT") ||
             IsWord(word, "EVERYTHING");
    };
    if (call.size() > 1 && std::none_of(call.words.begin() + 1, call.words.end(), asked)) continue;
    text += fmt::format("{}# {}\r\n{}", text.empty() ? "" : "\r\n", name, lines);
  }
  call.reply.Verbatim(text);
  return Status::Ok();
}

/// Of the cluster, not of this machine.
Status Time(RedisCall& call) {
  ORRERY_ASSIGN_OR_RETURN(const uint64_t now_ms, call.transaction.NowMs());
  call.reply.Array(2);
  call.reply.Bulk(std::to_string(now_ms / 1000));
  call.reply.Bulk(std::to_string(now_ms % 1000 * 1000));
  return Status::Ok();
}

constexpr RedisCommand kCommands[] = {
    {"bgsave", -1, 0, BackgroundSave}, {"command", -1, 0, Command}, {"config", -2, 0, Config}, {"info", -1, 0, Info},
    {"lastsave", 1, 0, LastSave},      {"time", 1, 0, Time},
};

}  // namespace

std::span<const RedisCommand> RedisServerCommands() {
  return kCommands;
}

}  // namespace orrery
