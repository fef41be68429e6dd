#include "workloads/redis/redis_user.h"

#include <algorithm>

#include "server/redis/data/layout.h"
#include "workloads/redis/command_grammar.h"
#include "workloads/redis/invariants/row_check.h"
#include "workloads/requests/grant_model.h"

namespace orrery {
namespace {

bool ListsKeys(const RedisWords& words) {
  return words[0] == "KEYS" || words[0] == "SCAN";
}

/// Whether a command that writes only reads the key at `index`.
bool IsSourceKey(const RedisWords& words, size_t index) {
  if (words[0].ends_with("STORE") || words[0] == "PFMERGE") return index > 1;
  return words[0] == "BITOP" ? index > 2 : words[0] == "COPY" && index == 1;
}

/// Whether the grants certainly suffice. Some commands need less, depending on their options and on the keys.
bool GrantsCover(const RedisReference& reference, const RedisUser& user, uint32_t database, const RedisWords& words) {
  const auto has = [&words](const char* word) { return std::ranges::count(words, word) > 0; };
  if (ListsKeys(words) || (words[0].starts_with("SORT") && (has("BY") || has("GET")))) return false;
  const bool writes = reference.Writes({words});
  const bool is_blind = words[0] == "MSET" || (words[0] == "SET" && words.size() == 3);
  const uint32_t target = words[0] == "MOVE" || has("DB") ? CommandGrammar::kOtherDatabase : database;
  for (size_t i = 1; i < words.size(); ++i) {
    if (!words[i].starts_with(user.prefix)) continue;
    for (const uint32_t each : {database, target}) {
      if (!is_blind && !user.May(accesspb::READ, each, words[i])) return false;
      if (writes && !IsSourceKey(words, i) && !user.May(accesspb::WRITE, each, words[i])) return false;
    }
  }
  return true;
}

/// The rows of the keys on which the user lacks `permission`.
std::map<Bytes, Bytes> RowsWithout(accesspb::Permission permission, const RedisUser& user,
                                   const RedisReference& state) {
  std::map<Bytes, Bytes> rows;
  ForEachRedisKey(state.rows(), [&](const Bytes& place, const RedisPlaceParts& parts) {
    if (user.May(permission, parts.database, parts.key)) return;
    rows.insert(state.rows().lower_bound(place), state.rows().lower_bound(BehindRedisKey(place)));
  });
  return rows;
}

RedisReference WithoutUnreadableKeys(const RedisUser& user, RedisReference state, uint64_t now_ms) {
  RedisRequest deletions;
  ForEachRedisKey(state.rows(), [&](const Bytes& /*place*/, const RedisPlaceParts& parts) {
    if (user.May(accesspb::READ, parts.database, parts.key)) return;
    deletions.commands.push_back({"SELECT", std::to_string(parts.database)});
    deletions.commands.push_back({"DEL", parts.key});
  });
  state.Run(deletions, now_ms);
  return state;
}

/// Applies the last command of `request`, which was not denied, and says which grant it lacks. A reply that is wrong
/// for any user is left to the caller.
std::string FindMissingGrant(RedisReference& state, uint32_t database, const RedisRequest& request,
                             const RedisAnswer& reply, uint64_t now_ms) {
  const RedisUser& user = *request.user;
  const RedisWords& words = request.commands.back();
  RedisRequest alone = request;
  alone.commands = {{"SELECT", std::to_string(database)}, words};
  const std::vector<RedisAnswer> replies = {{.kind = RedisAnswer::Kind::kText, .text = "OK"}, reply};
  if (GrantsCover(state, user, database, words)) {
    if (state.Writes({words})) state.Check(alone, replies, now_ms);
    return "";
  }
  if (ListsKeys(words)) return "the user may not read the whole database";
  for (const Bytes& key : state.KeysOf({words})) {
    if (user.May(accesspb::READ, database, key) || user.May(accesspb::WRITE, database, key)) continue;
    return "the user has no grant on '" + Printable(key) + "'";
  }
  RedisReference hidden = WithoutUnreadableKeys(user, state, now_ms);
  const std::map<Bytes, Bytes> before = RowsWithout(accesspb::WRITE, user, state);
  if (!state.Check(alone, replies, now_ms).empty()) return "";
  if (!hidden.Check(alone, replies, now_ms).empty()) return "its reply depends on a key that the user may not read";
  return RowsWithout(accesspb::WRITE, user, state) == before ? "" : "it changes a key that the user may not write";
}

uint32_t DatabaseAfter(const RedisWords& words, uint32_t database) {
  return words[0] == "SELECT" ? static_cast<uint32_t>(std::stoul(words[1])) : database;
}

}  // namespace

bool RedisUser::May(accesspb::Permission permission, uint32_t database, ByteView key) const {
  return std::ranges::any_of(grants, [&](const accesspb::Grant& grant) {
    return Gives(grant, permission, accesspb::REDIS) && key.starts_with(grant.prefix()) &&
           (!grant.has_database() || grant.database() == database);
  });
}

std::vector<RedisUser> KeyspaceUsers(const Bytes& name, const Bytes& prefix, uint32_t database) {
  const auto grant = [&prefix](accesspb::Permission permission, const Bytes& rest) {
    return PrefixGrant(permission, accesspb::REDIS, prefix + rest);
  };
  const accesspb::Grant reads_all = PrefixGrant(accesspb::READ, accesspb::REDIS, "");
  RedisUser owner{name + "-owner", prefix, {reads_all, grant(accesspb::WRITE, "")}};
  const accesspb::Grant stamps = grant(accesspb::ADMIN, CommandGrammar::kStampName);
  RedisUser reader{name + "-reader", prefix, {stamps, grant(accesspb::READ, "")}};
  RedisUser mostly_reader{name + "-mostly-reader", prefix, reader.grants};
  RedisUser mostly_writer{name + "-mostly-writer", prefix, {stamps, grant(accesspb::WRITE, "")}};
  RedisUser narrow{name + "-narrow", prefix, {stamps}};
  for (const Bytes first_key : {"s1", "n1", "h1", "m1", "l1", "z1", "x1", "p1"}) {
    mostly_reader.grants.push_back(grant(accesspb::WRITE, first_key));
    mostly_writer.grants.push_back(grant(accesspb::READ, first_key));
    narrow.grants.emplace_back(grant(accesspb::ADMIN, first_key)).set_database(database);
  }
  return {owner, reader, mostly_reader, mostly_writer, narrow};
}

bool IsRedisDenial(const RedisAnswer& reply) {
  return reply.kind == RedisAnswer::Kind::kError && reply.text.starts_with("NOPERM ");
}

std::string CheckAsUser(RedisReference& reference, const RedisRequest& request, const std::vector<RedisAnswer>& replies,
                        uint64_t now_ms) {
  if (request.user == nullptr) return reference.Check(request, replies, now_ms);
  RedisReference state = reference;
  uint32_t database = reference.database();
  RedisRequest executed = request;
  executed.commands.clear();
  std::vector<RedisAnswer> results;
  for (size_t i = 0; i < replies.size(); ++i) {
    const RedisWords& words = request.commands[i];
    std::string wrong;
    if (!IsRedisDenial(replies[i])) {
      executed.commands.push_back(words);
      results.push_back(replies[i]);
      wrong = FindMissingGrant(state, database, executed, replies[i], now_ms);
      database = DatabaseAfter(words, database);
    } else if (GrantsCover(reference, *request.user, database, words)) {
      wrong = "the user's grants cover it";
    } else if (!request.scripted && replies.size() > 1) {
      wrong = "the rest of its transaction took effect";
    }
    if (wrong.empty()) continue;
    return DescribeRedisWords(words) + " returned '" + Printable(replies[i].ToString()) + "' to " + request.user->name +
           ", although " + wrong;
  }
  return reference.Check(executed, results, now_ms);
}

std::string CheckDenial(const RedisReference& reference, const RedisRequest& request) {
  uint32_t database = reference.database();
  std::string commands;
  for (const RedisWords& words : request.commands) {
    if (request.user != nullptr && !GrantsCover(reference, *request.user, database, words)) return "";
    database = DatabaseAfter(words, database);
    commands += " [" + DescribeRedisWords(words) + "]";
  }
  return "a transaction was denied, although the user's grants cover" + commands;
}

}  // namespace orrery
