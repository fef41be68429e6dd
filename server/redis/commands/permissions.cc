#include "server/redis/commands/permissions.h"

#include <algorithm>

#include "api/access/permit.h"
#include "server/redis/commands/arguments.h"
#include "server/redis/data/access.h"

namespace orrery {
namespace {

enum class RedisNeed : uint8_t {
  kReadDatabase,
  kFlushDatabase,
  kFlushAll,
  kPublish,
  // Of each argument.
  kReadKeys,
  kReadChannels,
  kReadPatterns,
  kAdministrator,  ///< Sees or disturbs other clients.
  kOwner,          ///< Sees all data, or changes code that others run with their rights.
  kClusterAdministrator,
};

struct RedisRule {
  std::string_view command;
  std::string_view subcommand;  ///< In capitals. Empty: any.
  RedisNeed need;
  bool is_audited = false;
};

/// The first that fits applies. A command without a rule needs only its keys.
constexpr RedisRule kRedisRules[] = {
    {"client", "KILL", RedisNeed::kAdministrator, true},
    {"client", "LIST", RedisNeed::kAdministrator},
    {"client", "NO-EVICT", RedisNeed::kAdministrator},
    {"client", "UNBLOCK", RedisNeed::kAdministrator, true},
    {"config", "RESETSTAT", RedisNeed::kAdministrator, true},
    {"config", "SET", RedisNeed::kAdministrator, true},
    {"dbsize", "", RedisNeed::kReadDatabase},
    {"flushall", "", RedisNeed::kFlushAll},
    {"flushdb", "", RedisNeed::kFlushDatabase},
    {"function", "DELETE", RedisNeed::kOwner, true},
    {"function", "FLUSH", RedisNeed::kOwner, true},
    {"function", "KILL", RedisNeed::kClusterAdministrator, true},
    {"function", "LOAD", RedisNeed::kOwner, true},
    {"function", "RESTORE", RedisNeed::kOwner, true},
    {"keys", "", RedisNeed::kReadDatabase},
    {"monitor", "", RedisNeed::kOwner},
    {"psubscribe", "", RedisNeed::kReadPatterns},
    {"publish", "", RedisNeed::kPublish},
    {"pubsub", "NUMSUB", RedisNeed::kReadChannels},
    {"pubsub", "SHARDNUMSUB", RedisNeed::kReadChannels},
    {"randomkey", "", RedisNeed::kReadDatabase},
    {"scan", "", RedisNeed::kReadDatabase},
    {"script", "FLUSH", RedisNeed::kClusterAdministrator, true},
    {"script", "KILL", RedisNeed::kClusterAdministrator, true},
    {"slowlog", "RESET", RedisNeed::kAdministrator, true},
    {"slowlog", "", RedisNeed::kAdministrator},
    {"spublish", "", RedisNeed::kPublish},
    {"ssubscribe", "", RedisNeed::kReadChannels},
    {"subscribe", "", RedisNeed::kReadChannels},
    {"watch", "", RedisNeed::kReadKeys},
};

const RedisRule* FindRedisRule(const RedisCommand& command, std::span<const Bytes> words) {
  const auto* rule = std::ranges::find_if(kRedisRules, [&](const RedisRule& each) {
    return each.command == command.name && (each.subcommand.empty() || IsWord(words[1], each.subcommand));
  });
  return rule == std::end(kRedisRules) ? nullptr : rule;
}

/// Of all databases if there is no `database`.
Status CheckWholeDatabases(const Rights& rights, std::optional<uint32_t> database, Permissions wanted) {
  for (uint32_t id = database.value_or(0); id <= database.value_or(kRedisDatabases - 1); ++id) {
    ORRERY_RETURN_IF_ERROR(rights.CheckPrefix({.kind = DataKind::kRedis, .id = id}, "", wanted));
  }
  return Status::Ok();
}

Status CheckEachWord(std::span<const Bytes> words, FunctionRef<Status(const Bytes&)> check) {
  for (const Bytes& word : words) {
    YieldAfterWork();
    ORRERY_RETURN_IF_ERROR(check(word));
  }
  return Status::Ok();
}

/// AccessDenied, not yet in Redis' words.
Status CheckRedisNeed(const Rights& rights, uint32_t database, RedisNeed need, std::span<const Bytes> arguments) {
  const auto read = [&](DataScope scope) {
    return CheckEachWord(arguments, [&](const Bytes& name) { return rights.CheckKey(scope, name, kMayRead); });
  };
  switch (need) {
    case RedisNeed::kReadDatabase: return CheckWholeDatabases(rights, database, kMayRead);
    case RedisNeed::kFlushDatabase: return CheckWholeDatabases(rights, database, kMayRead | kMayWrite);
    case RedisNeed::kFlushAll: return CheckWholeDatabases(rights, std::nullopt, kMayRead | kMayWrite);
    case RedisNeed::kPublish: return rights.CheckKey(kRedisChannels, arguments.front(), kMayWrite);
    case RedisNeed::kReadKeys: return read({.kind = DataKind::kRedis, .id = database});
    case RedisNeed::kReadChannels: return read(kRedisChannels);
    case RedisNeed::kReadPatterns:
      // All channels that begin as the pattern does before its first special character.
      return CheckEachWord(arguments, [&](const Bytes& pattern) {
        return rights.CheckPrefix(kRedisChannels, pattern.substr(0, pattern.find_first_of("*?[\\")), kMayRead);
      });
    case RedisNeed::kAdministrator: return CheckWholeDatabases(rights, 0, kMayAdminister);
    case RedisNeed::kOwner: return CheckOwnsRedisData(rights);
    case RedisNeed::kClusterAdministrator: return rights.CheckClusterAdmin();
  }
  ORRERY_UNREACHABLE("need of a Redis command");
}

}  // namespace

Status CheckRedisCommand(const Rights& rights, uint32_t database, const RedisCommand& command,
                         std::span<const Bytes> words) {
  for (const size_t index : command.KeysIn(words)) {
    YieldAfterWork();
    ORRERY_RETURN_IF_ERROR(CheckRedisKey(rights, database, words[index]));
  }
  const RedisRule* rule = FindRedisRule(command, words);
  if (rule == nullptr) return Status::Ok();
  return AsRedisRefusal(CheckRedisNeed(rights, database, rule->need, words.subspan(rule->subcommand.empty() ? 1 : 2)));
}

Status ConfirmRedisRights(const RedisCall& call) {
  const auto check = [](const Rights& before, const Rights& now) { return Permit::CheckNoGrantLost(before, now); };
  if (call.permit == nullptr || call.permit->Confirm(check).ok()) return Status::Ok();
  return {StatusCode::kConflict, "the user lost rights while the command ran"};
}

bool IsRedisAdministrativeChange(const RedisCommand& command, std::span<const Bytes> words) {
  const RedisRule* rule = FindRedisRule(command, words);
  return rule != nullptr && rule->is_audited;
}

Status CheckOwnsRedisData(const Rights& rights) {
  ORRERY_RETURN_IF_ERROR(CheckWholeDatabases(rights, 0, kMayAdminister));
  ORRERY_RETURN_IF_ERROR(CheckWholeDatabases(rights, std::nullopt, kMayRead | kMayWrite));
  return rights.CheckPrefix(kRedisChannels, "", kMayRead | kMayWrite);
}

bool MayReadAllRedisData(const Rights& rights, std::optional<uint32_t> database) {
  return CheckWholeDatabases(rights, database, kMayRead).ok() &&
         (database || rights.CheckPrefix(kRedisChannels, "", kMayRead).ok());
}

}  // namespace orrery
