#include <algorithm>

#include "server/redis/commands/admin/commands.h"
#include "server/redis/commands/arguments.h"
#include "server/redis/commands/shared.h"
#include "server/redis/data/backups.h"

// What people and libraries ask about the server.

namespace orrery {
namespace {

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
  return call.ReplyInteger(backups->state().taken_ms / 1000);
}

/// The millisecond is that of the transaction, by the cluster's clock. Each call gets a later microsecond, and once
/// those are used up, one of the next millisecond.
Status Time(RedisCall& call) {
  constexpr uint64_t kLogicalUsedMax = 99;
  constexpr size_t kMillisecondsKept = 1024;
  ORRERY_ASSIGN_OR_RETURN(const Timestamp start, call.transaction.Start());
  std::map<uint64_t, uint64_t>& counters = call.shared.microseconds;
  if (counters.size() >= kMillisecondsKept) counters.erase(counters.begin());
  const auto counter = counters.try_emplace(PhysicalMs(start)).first;
  // The logical part orders the transactions of several stores.
  const uint64_t now_us = std::max({counter->second, counter == counters.begin() ? 0 : std::prev(counter)->second,
                                    PhysicalMs(start) * 1000 + std::min(Logical(start), kLogicalUsedMax)});
  counter->second = now_us + 1;
  call.reply.Array(2);
  call.reply.Bulk(std::to_string(now_us / 1'000'000));
  return call.ReplyBulk(std::to_string(now_us % 1'000'000));
}

constexpr RedisCommand kCommands[] = {
    {"bgsave", -1, kRedisNoScript, BackgroundSave},
    {"command", -1, 0, RunRedisCommand},
    {"config", -2, kRedisNoScript, RunRedisConfig},
    {"info", -1, 0, RunRedisInfo},
    {"lastsave", 1, 0, LastSave},
    {"time", 1, 0, Time},
};

}  // namespace

std::span<const RedisCommand> RedisServerCommands() {
  return kCommands;
}

}  // namespace orrery
