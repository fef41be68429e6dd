#include "workloads/redis/redis_model.h"

#include <algorithm>
#include <set>
#include <span>
#include <sstream>
#include <utility>

#include "runtime/base/assert.h"

namespace orrery {
namespace {

// Forms of commands. `a` and `b` are the two keys of a type, `c` is either, `m` a member, `n` a number, `t` a time that
// never comes.
constexpr const char* kOfKeys[] = {"DEL a",         "DEL a b",      "EXISTS a b", "RENAME a b", "COPY a b REPLACE",
                                   "PEXPIREAT a t", "PEXPIRETIME a"};
constexpr const char* kOfStrings[] = {"MGET a b", "INCRBY a n", "INCRBY a n", "MSET a n b n", "SETNX a n", "DEL a"};
constexpr const char* kOfHashes[] = {"HGETALL a", "HSET a m n m n", "HINCRBY a m n", "HDEL a m", "HLEN a"};
constexpr const char* kOfSets[] = {"SMEMBERS a",  "SADD a m m",        "SADD a m", "SREM a m",
                                   "SMOVE a b m", "SUNIONSTORE a b c", "SCARD a"};
constexpr const char* kOfLists[] = {"LRANGE a 0 -1", "RPUSH a m m m", "LPUSH a m",
                                    "LPOP a",        "RPOPLPUSH a c", "LREM a 0 m"};
constexpr const char* kOfScores[] = {"ZRANGE a 0 -1 WITHSCORES",
                                     "ZADD a n m n m n m",
                                     "ZADD a n m",
                                     "ZREM a m",
                                     "ZPOPMIN a",
                                     "ZPOPMAX a",
                                     "ZREMRANGEBYSCORE a n n",
                                     "ZCARD a"};

struct Type {
  const char* name;
  std::span<const char* const> forms;  ///< The first reads all of a key.
};
constexpr Type kTypes[] = {
    {"string", kOfStrings}, {"hash", kOfHashes}, {"set", kOfSets}, {"list", kOfLists}, {"scores", kOfScores}};

/// The first form reads all of a key, and the second fills it.
constexpr const char* kOfFields[] = {"HGETALL a", "HSET a m n m n", "HINCRBY a m n", "HDEL a m"};
constexpr const char* kOfSetMembers[] = {"SMEMBERS a", "SADD a m m", "SREM a m"};
constexpr const char* kOfListEnds[] = {"LRANGE a 0 -1", "RPUSH a m m", "LPUSH a m", "LPOP a"};
constexpr const char* kOfScoredMembers[] = {"ZRANGE a 0 -1 WITHSCORES", "ZADD a n m n m", "ZREM a m"};
constexpr Type kMemberTypes[] = {
    {"hash", kOfFields}, {"set", kOfSetMembers}, {"list", kOfListEnds}, {"scores", kOfScoredMembers}};

constexpr uint64_t kMembers = 6;
constexpr uint64_t kNumberMax = 20;
constexpr uint64_t kFarMs = 100'000'000'000'000;
constexpr uint64_t kCommandsMax = 8;

/// `first`: which of the two keys `a` is.
RedisWords Fill(const char* form, const Bytes& shelf, const Type& type, uint64_t first, Random& random) {
  const auto fill = [&](const Bytes& word) -> Bytes {
    const auto key = [&](uint64_t which) { return shelf + "/" + std::to_string(which) + type.name; };
    if (word == "a") return key(first);
    if (word == "b") return key(1 - first);
    if (word == "c") return key(random.Below(2));
    if (word == "m") return "m" + std::to_string(random.Below(kMembers));
    if (word == "n") return std::to_string(1 + random.Below(kNumberMax));
    return word == "t" ? std::to_string(kFarMs + random.Below(kNumberMax)) : word;
  };
  RedisWords words;
  std::istringstream parts(form);
  for (Bytes word; parts >> word;) words.push_back(fill(word));
  return words;
}

RedisCommands DrawCommands(const Bytes& shelf, std::span<const Type> types, Random& random) {
  RedisCommands commands(1 + random.Below(kCommandsMax));
  const Type* type = nullptr;
  uint64_t first = random.Below(2);
  for (RedisWords& words : commands) {
    if (type == nullptr || random.Chance(0.15)) type = &types[random.Below(types.size())];
    if (random.Chance(0.3)) first = 1 - first;
    const std::span<const char* const> forms = random.Chance(0.3) ? kOfKeys : type->forms;
    words = Fill(forms[random.Below(forms.size())], shelf, *type, first, random);
  }
  return commands;
}

std::string ListOf(const std::deque<Bytes>& parts) {
  std::string text;
  for (const Bytes& part : parts) text += (text.empty() ? "" : " ") + part;
  return "[" + text + "]";
}

}  // namespace

RedisCommands DrawShelfCommands(const Bytes& shelf, Random& random) {
  return DrawCommands(shelf, kTypes, random);
}

RedisCommands DrawStringCommands(const Bytes& shelf, Random& random) {
  return DrawCommands(shelf, std::span(kTypes, 1), random);
}

RedisCommands DrawMemberCommands(const Bytes& shelf, Random& random) {
  const Type& type = kMemberTypes[random.Below(std::size(kMemberTypes))];
  RedisCommands commands;
  const auto add = [&](const char* form) { commands.push_back(Fill(form, shelf, type, 0, random)); };
  for (const size_t form : {1u, 1u, 0u}) add(type.forms[form]);
  for (uint64_t i = 0; i < kCommandsMax; ++i) {
    const bool deletes = random.Chance(0.05);
    add(deletes ? "DEL a" : type.forms[1 + random.Below(type.forms.size() - 1)]);
  }
  add(type.forms.front());
  return commands;
}

RedisCommands ShelfReads(const Bytes& shelf) {
  Random unused(0);
  RedisCommands commands;
  for (uint64_t which = 0; which < 2; ++which) {
    for (const Type& type : kTypes) commands.push_back(Fill(type.forms.front(), shelf, type, which, unused));
  }
  return commands;
}

std::string RedisModel::Answer(const RedisWords& words) {
  std::string answer = OfKey(words);
  std::erase_if(values_, [](const auto& entry) { return entry.second.absent(); });
  return answer;
}

std::string RedisModel::OfKey(const RedisWords& words) {
  const Bytes& name = words[0];
  if (name == "DEL" || name == "EXISTS") {
    size_t count = 0;
    for (size_t i = 1; i < words.size(); ++i)
      count += name == "DEL" ? values_.erase(words[i]) : values_.count(words[i]);
    return std::to_string(count);
  }
  Value& value = values_[words[1]];
  if (name == "PEXPIRETIME") return value.absent() ? "-2" : std::to_string(value.expires_ms);
  if (name == "PEXPIREAT") {
    value.expires_ms = std::stoll(words[2]);
    return value.absent() ? "0" : "1";
  }
  if (name == "COPY") {
    if (value.absent()) return "0";
    values_[words[2]] = value;
    return "1";
  }
  if (name != "RENAME") return OfString(words);
  if (value.absent()) return "ERR no such key";
  values_[words[2]] = std::exchange(value, {});
  return "OK";
}

std::string RedisModel::OfString(const RedisWords& words) {
  const Bytes& name = words[0];
  Bytes& text = values_[words[1]].text;
  const auto told = [&](const Bytes& key) { return values_[key].absent() ? "nil" : values_[key].text; };
  if (name == "MGET") return ListOf({told(words[1]), told(words[2])});
  if (name == "STRLEN") return std::to_string(text.size());
  if (name == "APPEND") return std::to_string(text.append(words[2]).size());
  if (name == "INCRBY") return text = std::to_string(std::stoll("0" + text) + std::stoll(words[2]));
  if (name == "SETNX") {
    if (!text.empty()) return "0";
    text = words[2];
    return "1";
  }
  if (name != "MSET") return OfList(words);
  for (size_t i = 1; i < words.size(); i += 2) values_[words[i]] = {.text = words[i + 1]};
  return "OK";
}

std::string RedisModel::OfList(const RedisWords& words) {
  const Bytes& name = words[0];
  std::deque<Bytes>& elements = values_[words[1]].elements;
  if (name == "LRANGE") return ListOf(elements);
  if (name == "LREM") return std::to_string(std::erase(elements, words[3]));
  if (name == "LPUSH" || name == "RPUSH") {
    for (size_t i = 2; i < words.size(); ++i)
      elements.insert(name == "LPUSH" ? elements.begin() : elements.end(), words[i]);
    return std::to_string(elements.size());
  }
  if (name != "LPOP" && name != "RPOPLPUSH") return OfMembers(words);
  if (elements.empty()) return "nil";
  const auto end = name == "LPOP" ? elements.begin() : elements.end() - 1;
  Bytes taken = *end;
  elements.erase(end);
  if (name == "RPOPLPUSH") values_[words[2]].elements.push_front(taken);
  return taken;
}

std::string RedisModel::OfMembers(const RedisWords& words) {
  const Bytes& name = words[0];
  std::map<Bytes, int64_t>& members = values_[words[1]].members;
  const size_t before = members.size();
  if (name == "HLEN" || name == "SCARD" || name == "ZCARD") return std::to_string(before);
  if (name == "HDEL" || name == "SREM" || name == "ZREM") return std::to_string(members.erase(words[2]));
  if (name == "HINCRBY") return std::to_string(members[words[2]] += std::stoll(words[3]));
  if (name == "HGETALL" || name == "SMEMBERS") {
    std::deque<Bytes> parts;
    for (const auto& [member, number] : members) {
      parts.push_back(member);
      if (name == "HGETALL") parts.push_back(std::to_string(number));
    }
    return ListOf(parts);
  }
  if (name == "SMOVE") {
    if (members.erase(words[3]) == 0) return "0";
    values_[words[2]].members[words[3]] = 0;
    return "1";
  }
  if (name == "SUNIONSTORE") {
    Value both{.members = values_[words[2]].members};
    for (const auto& member : values_[words[3]].members) both.members.insert(member);
    values_[words[1]] = both;
    return std::to_string(both.members.size());
  }
  if (name == "SADD") {
    for (size_t i = 2; i < words.size(); ++i) members[words[i]] = 0;
  } else if (name == "HSET") {
    for (size_t i = 2; i < words.size(); i += 2) members[words[i]] = std::stoll(words[i + 1]);
  } else if (name == "ZADD") {
    for (size_t i = 2; i < words.size(); i += 2) members[words[i + 1]] = std::stoll(words[i]);
  } else {
    return OfScores(words);
  }
  return std::to_string(members.size() - before);
}

std::string RedisModel::OfScores(const RedisWords& words) {
  const Bytes& name = words[0];
  std::map<Bytes, int64_t>& members = values_[words[1]].members;
  if (name == "ZREMRANGEBYSCORE") {
    const auto within = [&](const auto& member) {
      return std::stoll(words[2]) <= member.second && member.second <= std::stoll(words[3]);
    };
    return std::to_string(std::erase_if(members, within));
  }
  std::set<std::pair<int64_t, Bytes>> order;
  for (const auto& [member, score] : members) order.emplace(score, member);
  if (name == "ZRANGE") {
    std::deque<Bytes> parts;
    for (const auto& [score, member] : order) parts.push_back(member + " " + std::to_string(score));
    return ListOf(parts);
  }
  ORRERY_ASSERT_THAT(name == "ZPOPMIN" || name == "ZPOPMAX", name);
  if (order.empty()) return ListOf({});
  const auto& [score, member] = name == "ZPOPMIN" ? *order.begin() : *order.rbegin();
  members.erase(member);
  return ListOf({member, std::to_string(score)});
}

}  // namespace orrery
