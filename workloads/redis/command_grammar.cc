#include "workloads/redis/command_grammar.h"

#include <algorithm>
#include <map>
#include <span>
#include <utility>

#include "api/limits.h"
#include "runtime/base/assert.h"
#include "server/redis/commands/arguments.h"
#include "server/redis/session/all_commands.h"
#include "workloads/redis/command_patterns.h"
#include "workloads/redis/payload_draws.h"

namespace orrery {
namespace {

using namespace std::string_view_literals;
namespace patterns = command_patterns;

/// The first letter is the type.
constexpr std::string_view kKeyNames[] = {"s1", "s2", "n1", "h1", "m1", "m2", "l1",
                                          "l2", "z1", "z2", "x1", "x2", "p1", "p2"};
constexpr double kOtherTypeShare = 0.04;
constexpr double kRefillShare = 0.5;
constexpr double kExpiringFieldsShare = 0.4;
constexpr double kMutatedShare = 0.12;
constexpr double kPrivateBoundaryShare = 0.1;
constexpr double kWholeServerBoundaryShare = 0.4;
constexpr double kOddKeyShare = 0.05;

std::vector<std::string_view> SplitAt(std::string_view text, char separator) {
  std::vector<std::string_view> parts;
  for (size_t end = 0; end != std::string_view::npos; text.remove_prefix(std::min(text.size(), end + 1))) {
    end = text.find(separator);
    parts.push_back(text.substr(0, end));
  }
  return parts;
}

std::string_view PickFrom(std::span<const std::string_view> choices, Random& random) {
  return choices[random.Below(choices.size())];
}

std::map<Bytes, std::vector<std::string_view>> PatternsByName() {
  std::map<Bytes, std::vector<std::string_view>> by_name;
  for (const patterns::Patterns some : {patterns::Untimed(), patterns::Timed(), patterns::Others()}) {
    for (const std::string_view pattern : some) {
      for (const std::string_view first : SplitAt(pattern.substr(0, pattern.find(' ')), '|')) {
        by_name[Bytes(first.substr(0, first.find(',')))].push_back(pattern);
      }
    }
  }
  return by_name;
}

}  // namespace

Bytes GlobOfPrefix(std::string_view prefix) {
  Bytes glob;
  for (const char byte : prefix) {
    if ("*?[]\\"sv.find(byte) != std::string_view::npos) glob += '\\';
    glob += byte;
  }
  return glob + '*';
}

CommandGrammar::CommandGrammar(Bytes prefix, uint64_t now_ms, Random& random, Scope scope)
    : prefix_(std::move(prefix)), now_ms_(now_ms), random_(random), scope_(scope) {}

std::vector<Bytes> CommandGrammar::Keys(const Bytes& prefix) {
  std::vector<Bytes> keys;
  for (const std::string_view name : kKeyNames) keys.push_back(prefix + Bytes(name));
  return keys;
}

std::vector<Bytes> CommandGrammar::Names() {
  std::vector<Bytes> names;
  for (const auto& entry : PatternsByName()) names.push_back(entry.first);
  return names;
}

Bytes CommandGrammar::DrawKey(char type) {
  if (scope_ == Scope::kWholeServer && random_.Chance(kOddKeyShare)) return Expand("%text").front();
  const bool any = type == 'k' || random_.Chance(kOtherTypeShare);
  while (true) {
    const std::string_view name = PickFrom(kKeyNames, random_);
    if (any || name.front() == type) return prefix_ + Bytes(name);
  }
}

Bytes CommandGrammar::ExpandLiteral(std::string_view argument) {
  constexpr size_t kLongValueBytes = 300;  // Too long to be stored inside a lock or a commit record.
  if (argument == "_") return {};
  if (argument == "#long") return Bytes(kLongValueBytes, 'v');
  if (argument == "#stem") return Bytes(kKeyBytesMax, 'c') + std::to_string(random_.Below(3));
  if (argument == "#edge") return Bytes(kKeyBytesMax - random_.Below(100), '\xff');
  if (argument == "#dump") return DrawRedisPayload(random_);
  if (argument == "#library") return Bytes(patterns::kLibrary);
  if (argument.front() != '@') return Bytes(argument);
  const uint64_t time_ms = now_ms_ + random_.Below(2000);
  return std::to_string(argument == "@s" ? time_ms / 1000 : time_ms);
}

void CommandGrammar::ExpandClass(std::string_view name, const Bytes& key, Arguments& arguments) {
  const patterns::ArgumentClass& drawn = patterns::ClassNamed(name);
  const bool whole_server = scope_ == Scope::kWholeServer;
  const bool boundary = whole_server ? random_.Chance(kWholeServerBoundaryShare)
                                     : !drawn.guarded && random_.Chance(kPrivateBoundaryShare);
  ExpandWord(boundary ? drawn.boundary : drawn.ordinary, key, arguments);
  if (drawn.guarded) arguments.back().guarded = true;
}

void CommandGrammar::ExpandWord(std::string_view word, const Bytes& key, Arguments& arguments) {
  for (const std::string_view argument : SplitAt(PickFrom(SplitAt(word, '|'), random_), ',')) {
    if (argument.empty()) continue;
    if (argument.front() == '%') {
      ExpandClass(argument.substr(1), key, arguments);
    } else if (argument.front() != '$' || argument.size() == 1) {
      arguments.push_back({.text = ExpandLiteral(argument)});
    } else if (argument == "$*") {
      arguments.push_back({.text = GlobOfPrefix(prefix_), .guarded = true});
    } else if (argument.size() > 2) {
      arguments.push_back({.text = prefix_ + Bytes(argument.substr(1)), .guarded = true});
    } else {
      arguments.push_back({.text = key.empty() ? DrawKey(argument[1]) : key, .guarded = true});
    }
  }
}

CommandGrammar::Arguments CommandGrammar::ExpandArguments(std::string_view pattern, const Bytes& key) {
  Arguments arguments;
  for (const std::string_view word : SplitAt(pattern, ' ')) ExpandWord(word, key, arguments);
  return arguments;
}

RedisWords CommandGrammar::Expand(std::string_view pattern, const Bytes& key) {
  RedisWords words;
  for (Argument& argument : ExpandArguments(pattern, key)) words.push_back(std::move(argument.text));
  return words;
}

/// Cuts the command short, repeats its end, or drops or replaces one argument. It keeps its name.
void CommandGrammar::Mutate(Arguments& arguments) {
  const size_t index = 1 + random_.Below(arguments.size());
  const auto at = arguments.begin() + static_cast<ptrdiff_t>(index);
  const uint64_t kind = random_.Below(5);
  if (index == arguments.size()) {
    ExpandClass("any", {}, arguments);
  } else if (kind == 0) {
    arguments.erase(at, arguments.end());
  } else if (kind == 1) {
    const Arguments end(at, arguments.end());
    arguments.insert(arguments.end(), end.begin(), end.end());
  } else if (at->guarded && scope_ == Scope::kPrivateKeys) {
    return;
  } else if (kind == 2) {
    arguments.erase(at);
  } else {
    at->text = Expand("%any").front();
  }
}

bool CommandGrammar::IsInScope(const RedisWords& words) const {
  if (scope_ == Scope::kWholeServer) return true;
  static const RedisCommandTable table = AllRedisCommands();
  const RedisCommand& command = *table.Find(ToLower(words[0]));
  // The server would choose what an SPOP with another count removes.
  if (command.name == "spop" || !command.TakesWords(words.size())) return false;
  const std::vector<Bytes> keys = Keys(prefix_);
  return std::ranges::all_of(command.KeysIn(words),
                             [&](size_t index) { return std::ranges::count(keys, words[index]) > 0; });
}

RedisWords CommandGrammar::ExpandAndMutate(std::string_view pattern) {
  const auto words_of = [](const Arguments& arguments) {
    RedisWords words;
    for (const Argument& argument : arguments) words.push_back(argument.text);
    // These offsets make strings of 256 MiB and more, which later commands would read whole. large_values_test.cc has
    // them.
    const auto is_far = [](const Bytes& word) { return word == "2147483648" || word == "4294967295"; };
    if (words[0] == "SETBIT" || words[0] == "BITFIELD") std::ranges::replace_if(words, is_far, "4294967296");
    return words;
  };
  Arguments arguments = ExpandArguments(pattern);
  RedisWords original = words_of(arguments);
  if (!random_.Chance(kMutatedShare)) return original;
  Mutate(arguments);
  RedisWords mutated = words_of(arguments);
  return IsInScope(mutated) ? mutated : original;
}

RedisWords CommandGrammar::Draw(const Bytes& name) {
  ORRERY_ASSERT(scope_ == Scope::kWholeServer);
  static const std::map<Bytes, std::vector<std::string_view>> by_name = PatternsByName();
  while (true) {
    RedisWords words = ExpandAndMutate(PickFrom(by_name.at(name), random_));
    if (words[0] == name) return words;
  }
}

RedisWords CommandGrammar::DrawSingle() {
  if (random_.Below(patterns::Untimed().size()) == 0) return Expand("SPOP $m");
  return ExpandAndMutate(PickFrom(patterns::Untimed(), random_));
}

RedisCommands CommandGrammar::DrawFill(const Bytes& key) {
  const std::vector<Bytes> keys = Keys(prefix_);
  if (std::ranges::count(keys, key) == 0) return {};
  const char type = key[prefix_.size()];
  std::vector<std::string_view> fitting;
  for (const std::string_view fill : patterns::Fills()) {
    if (fill[fill.find('$') + 1] == type) fitting.push_back(fill);
  }
  if (fitting.empty()) return {};
  RedisCommands commands = {Expand(PickFrom(fitting, random_), key)};
  if (type == 'h' && random_.Chance(kExpiringFieldsShare)) commands.push_back(Expand("HPEXPIRE $h %ms %fields", key));
  if (type != 'x') return commands;
  for (const std::string_view fill : patterns::GroupFills()) commands.push_back(Expand(fill, key));
  return commands;
}

/// Most of its commands name a key that was chosen for it, so that the commands of a type meet each other's effects.
RedisCommands CommandGrammar::DrawTransaction() {
  constexpr int kDrawsPerCommandMax = 12;
  const Bytes focus = DrawKey('k');
  RedisCommands commands;
  if (random_.Chance(kRefillShare)) {
    commands = DrawFill(focus);
    commands.insert(commands.begin(), RedisWords{"DEL", focus});
  }
  const patterns::Patterns untimed = patterns::Untimed();
  const patterns::Patterns timed = patterns::Timed();
  for (int64_t left = random_.Between(1, 6); left > 0; --left) {
    RedisWords& words = commands.emplace_back();
    for (int draws = 0; draws < kDrawsPerCommandMax && std::ranges::count(words, focus) == 0; ++draws) {
      const size_t drawn = random_.Below(untimed.size() + timed.size());
      words = ExpandAndMutate(drawn < untimed.size() ? untimed[drawn] : timed[drawn - untimed.size()]);
    }
  }
  return commands;
}

RedisCommands CommandGrammar::DrawPopulation() {
  RedisCommands commands;
  for (const Bytes& key : Keys(prefix_)) std::ranges::move(DrawFill(key), std::back_inserter(commands));
  return commands;
}

RedisCommands CommandGrammar::DrawFlush(uint32_t database) {
  RedisCommands commands = {{"SELECT", std::to_string(kScratchDatabase)}, Expand("FLUSHDB |SYNC|ASYNC")};
  for (uint64_t left = random_.Below(4); left > 0; --left) {
    commands.push_back(Expand(PickFrom(patterns::Fills(), random_)));
  }
  for (const std::string_view pattern : {"DBSIZE", "RANDOMKEY", "KEYS *|*1"}) commands.push_back(Expand(pattern));
  commands.push_back({"SELECT", std::to_string(database)});
  return commands;
}

RedisWords CommandGrammar::DrawScan() {
  return Expand(PickFrom(patterns::Scans(), random_));
}

RedisWords CommandGrammar::DrawChangeOf(const RedisWords& scan) {
  if (scan[0] == "SCAN") return Expand("DEL,$k|SADD,$m,%member|ZADD,$z,1,%member");
  RedisWords words = Expand(scan[0] == "HSCAN"   ? "HSET,$h,%member,%value|HDEL,$h,%member"
                            : scan[0] == "SSCAN" ? "SADD,$m,%member|SREM,$m,%member|SUNIONSTORE,$m,$m,$m"
                                                 : "ZADD,$z,%float,%member|ZREM,$z,%member|ZUNIONSTORE,$z,2,$z,$z");
  words[1] = scan[1];
  return words;
}

}  // namespace orrery
