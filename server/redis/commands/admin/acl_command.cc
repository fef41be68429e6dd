#include <algorithm>
#include <set>

#include "server/redis/commands/admin/commands.h"
#include "server/redis/commands/shared.h"
#include "server/redis/commands/subcommands.h"

// The part of ACL that only asks.

namespace orrery {
namespace {

std::set<Bytes> AclCategoriesOf(const RedisCommandTable& table, const RedisCommand& command) {
  constexpr std::pair<uint32_t, std::string_view> kByFlag[] = {
      {kRedisReads, "read"}, {kRedisWrites, "write"}, {kRedisBlocks, "blocking"}};
  const std::string_view group = RedisGroupOf(table, command);
  std::set<Bytes> categories = {Bytes(group == "generic" ? "keyspace" : group == "sorted-set" ? "sortedset" : group)};
  for (const auto& [flag, name] : kByFlag) {
    if ((command.flags & flag) != 0) categories.emplace(name);
  }
  return categories;
}

Status ListAclCategories(RedisCall& call) {
  if (call.size() > 3) return RedisBadSubcommand(call);
  const Bytes asked = call.size() == 3 ? ToLower(call[2]) : Bytes();
  std::set<Bytes> names;
  for (const auto& [name, command] : call.shared.commands.by_name()) {
    std::set<Bytes> categories = AclCategoriesOf(call.shared.commands, *command);
    if (categories.contains(asked)) names.emplace(name);
    if (call.size() == 2) names.merge(categories);
  }
  if (names.empty()) return RedisError("ERR Unknown category '" + EchoedWord(call[2]) + "'");
  call.reply.Strings(names);
  return Status::Ok();
}

Status ReplyOwnUser(RedisCall& call) {
  return call.ReplyBulk(RedisUserName(call.choices));
}

constexpr RedisSubcommand kAclSubcommands[] = {
    {"CAT", -2, ListAclCategories, "[category]", "Lists the categories, or the commands of one."},
    {"WHOAMI", 2, ReplyOwnUser, "", "Returns the user of this connection."},
};

}  // namespace

Status RunRedisAcl(RedisCall& call) {
  constexpr std::string_view kManaging[] = {"DELUSER", "DRYRUN", "GENPASS", "GETUSER", "LIST",
                                            "LOAD",    "LOG",    "SAVE",    "SETUSER", "USERS"};
  if (std::ranges::any_of(kManaging, [&call](std::string_view name) { return IsWord(call[1], name); })) {
    return RedisError("ERR ACL " + EchoedWord(call[1]) + " is not supported: manage users with `orrery ctl user`");
  }
  return RunRedisSubcommand(call, kAclSubcommands);
}

}  // namespace orrery
