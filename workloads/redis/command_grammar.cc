#include "workloads/redis/command_grammar.h"

#include <fmt/core.h>

#include <algorithm>
#include <map>
#include <span>
#include <utility>

#include "api/limits.h"
#include "runtime/base/assert.h"
#include "server/redis/commands/arguments.h"
#include "server/redis/session/all_commands.h"
#include "workloads/boundaries.h"
#include "workloads/redis/command_patterns.h"
#include "workloads/redis/operations/payload_draws.h"

namespace orrery {
namespace {

using namespace std::string_view_literals;
namespace patterns = command_patterns;

/// The first letter is the type.
constexpr std::string_view kKeyNames[] = {"s1", "s2", "n1", "h1", "m1", "m2",     "l1",          "l2", "z1",
                                          "z2", "x1", "x2", "p1", "p2", "s1\0"sv, "z1\0r\xff"sv, "m3"};
constexpr std::string_view kKeyTypes = "snhmlzxp";
constexpr double kOtherTypeShare = 0.04;
constexpr double kTurnShare = 0.15;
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

/// Removes the commands whose effect depends on the time, unless they may be `timed`.
RedisCommands KeepTimedIf(bool timed, RedisCommands commands) {
  if (timed) return commands;
  std::erase_if(commands, [](const RedisWords& words) { return words[0] == "HPEXPIRE" || words[0] == "XREADGROUP"; });
  return commands;
}

bool NamesKeyOfType(std::string_view pattern, char type) {
  return pattern.find(std::string{'$', type}) != std::string_view::npos;
}

/// Empty if none of the patterns is about that type.
std::string_view PickForType(patterns::Patterns choices, char type, Random& random) {
  std::vector<std::string_view> fitting;
  for (const std::string_view pattern : choices) {
    if (NamesKeyOfType(pattern, type)) fitting.push_back(pattern);
  }
  return fitting.empty() ? std::string_view() : DrawOneOf(random, fitting);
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

CommandGrammar::CommandGrammar(Bytes prefix, uint64_t now_ms, Random& random, Scope scope, Bytes suffix)
    : prefix_(std::move(prefix)),
      now_ms_(now_ms),
      random_(random),
      scope_(scope),
      suffix_(std::move(suffix)),
      keys_(Keys(prefix_, suffix_)) {}

std::vector<Bytes> CommandGrammar::Keys(const Bytes& prefix, const Bytes& suffix) {
  std::vector<Bytes> keys;
  for (const std::string_view name : kKeyNames) keys.push_back(Bytes(prefix).append(name).append(suffix));
  keys.back().insert(keys.back().size() - suffix.size(), kRedisKeyBytesMax - keys.back().size(), 'k');
  return keys;
}

std::vector<Bytes> CommandGrammar::Names() {
  std::vector<Bytes> names;
  for (const auto& entry : PatternsByName()) names.push_back(entry.first);
  return names;
}

Bytes CommandGrammar::DrawKey(char type) {
  if (scope_ == Scope::kWholeServer && random_.Chance(kOddKeyShare)) return Expand("%text").front();
  const bool fits_focus = !focus_.empty() && (type == 'k' || type == focus_type_);
  if (fits_focus && random_.Chance(focus_is_named_ ? 0.2 : is_narrow_ ? 1 : 0.75)) {
    focus_is_named_ = true;
    return focus_;
  }
  const bool any = type == 'k' || random_.Chance(kOtherTypeShare);
  while (true) {
    const size_t index = random_.Below(keys_.size());
    if (any || kKeyNames[index].front() == type) return keys_[index];
  }
}

Bytes CommandGrammar::ExpandLiteral(std::string_view argument) {
  constexpr size_t kLongValueBytes = 300;  // Too long to be stored inside a lock or a commit record.
  if (argument == "_") return {};
  if (argument == "#long") return Bytes(kLongValueBytes, 'v');
  if (argument == "#stem") return Bytes(kKeyBytesMax, 'c') + std::to_string(random_.Below(3));
  if (argument == "#edge") return Bytes(kKeyBytesMax - random_.Below(100), '\xff');
  Boundaries boundaries(random_, probes_);
  if (argument == "#integer") return boundaries.Decimal();
  if (argument == "#float") return fmt::format("{}", boundaries.Real(false));
  if (argument == "#text") return boundaries.Text(kLongValueBytes);
  if (argument == "#id") {
    const Bytes ms = std::to_string(random_.Chance(0.3) ? 5 : boundaries.Number<uint64_t>());
    return boundaries.IsAbsent() ? ms : ms + "-" + std::to_string(boundaries.Number<uint64_t>());
  }
  if (argument == "#dump") return DrawRedisPayload(random_);
  if (argument == "#library") return Bytes(patterns::kLibrary);
  if (argument == "#nth") return "m" + std::to_string(random_.Below(2 * resized_by_));
  if (argument == "#count") return std::to_string(resized_by_);
  if (argument.front() != '@') return Bytes(argument);
  // About the time of the command itself, or at and beside a time that other commands name too, or any time soon.
  const uint64_t kind = random_.Below(3);
  const uint64_t time_ms = kind == 0   ? now_ms_ + random_.Below(100)
                           : kind == 1 ? (now_ms_ / 1000 + 2) * 1000 + random_.Below(3) - 1
                                       : now_ms_ + random_.Below(2000);
  return std::to_string(argument == "@s" ? time_ms / 1000 : time_ms);
}

void CommandGrammar::ExpandClass(std::string_view name, const Bytes& key, Arguments& arguments) {
  const patterns::ArgumentClass& drawn = patterns::ClassNamed(name);
  const bool whole_server = scope_ == Scope::kWholeServer;
  const bool boundary = whole_server ? random_.Chance(kWholeServerBoundaryShare)
                                     : !drawn.guarded && random_.Chance(kPrivateBoundaryShare);
  constexpr size_t kNarrowChoices = 3;
  std::vector<std::string_view> choices = SplitAt(boundary ? drawn.boundary : drawn.ordinary, '|');
  if (is_narrow_ && !boundary && random_.Chance(0.7)) choices.resize(std::min(choices.size(), kNarrowChoices));
  ExpandWord(DrawOneOf(random_, choices), key, arguments);
  if (drawn.guarded) arguments.back().guarded = true;
}

void CommandGrammar::ExpandWord(std::string_view word, const Bytes& key, Arguments& arguments) {
  for (const std::string_view argument : SplitAt(DrawOneOf(random_, SplitAt(word, '|')), ',')) {
    if (argument.empty()) continue;
    if (argument.front() == '%') {
      ExpandClass(argument.substr(1), key, arguments);
    } else if (argument.front() != '$' || argument.size() == 1) {
      arguments.push_back({.text = ExpandLiteral(argument)});
    } else if (argument == "$*") {
      arguments.push_back({.text = GlobOfPrefix(prefix_) + suffix_, .guarded = true});
    } else if (argument.size() > 2) {
      arguments.push_back({.text = prefix_ + Bytes(argument.substr(1)) + suffix_, .guarded = true});
    } else {
      arguments.push_back({.text = key.empty() ? DrawKey(argument[1]) : key, .guarded = true});
    }
  }
}

CommandGrammar::Arguments CommandGrammar::ExpandArguments(std::string_view pattern, const Bytes& key) {
  Arguments arguments;
  focus_is_named_ = false;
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
  return !OverfillsLongestKey(words) && std::ranges::all_of(command.KeysIn(words), [&](size_t index) {
    return std::ranges::count(keys_, words[index]) > 0;
  });
}

/// The names of a stream's groups and consumers count as a part of its key.
bool CommandGrammar::OverfillsLongestKey(const RedisWords& words) const {
  const bool copies = words[0].starts_with("RENAME") || words[0] == "COPY";
  if (copies) return words.size() > 2 && words[2] == keys_.back();
  return words[0].starts_with('X') && std::ranges::count(words, keys_.back()) > 0;
}

RedisWords CommandGrammar::ExpandAndMutate(std::string_view pattern) {
  const auto words_of = [](const Arguments& arguments) {
    RedisWords words;
    for (const Argument& argument : arguments) words.push_back(argument.text);
    // These offsets make strings of 256 MiB and more, which later commands would read whole. large_values_test.cc has
    // them.
    const auto is_far = [](const Bytes& word) {
      return word == "2147483647" || word == "2147483648" || word == "4294967295";
    };
    if (words[0] == "SETBIT" || words[0] == "BITFIELD") std::ranges::replace_if(words, is_far, "4294967296");
    return words;
  };
  Arguments arguments = ExpandArguments(pattern);
  RedisWords original = words_of(arguments);
  if (scope_ == Scope::kPrivateKeys && OverfillsLongestKey(original)) return ExpandAndMutate(pattern);
  if (!random_.Chance(kMutatedShare)) return original;
  Mutate(arguments);
  RedisWords mutated = words_of(arguments);
  return IsInScope(mutated) ? mutated : original;
}

RedisWords CommandGrammar::Draw(const Bytes& name) {
  ORRERY_ASSERT(scope_ == Scope::kWholeServer);
  static const std::map<Bytes, std::vector<std::string_view>> by_name = PatternsByName();
  while (true) {
    RedisWords words = ExpandAndMutate(DrawOneOf(random_, by_name.at(name)));
    if (words[0] == name) return words;
  }
}

RedisWords CommandGrammar::DrawSingle() {
  if (random_.Below(patterns::Untimed().size()) == 0) return Expand("SPOP $m");
  return ExpandAndMutate(DrawOneOf(random_, patterns::Untimed()));
}

RedisCommands CommandGrammar::DrawFill(const Bytes& key) {
  return std::ranges::count(keys_, key) == 0 ? RedisCommands() : DrawFill(key, key[prefix_.size()]);
}

RedisCommands CommandGrammar::DrawFill(const Bytes& key, char type) {
  RedisCommands commands = {Expand(PickForType(patterns::Fills(), type, random_), key)};
  if (type == 'h' && random_.Chance(kExpiringFieldsShare)) commands.push_back(Expand("HPEXPIRE $h %ms %fields", key));
  if (type != 'x') return commands;
  for (const std::string_view fill : patterns::GroupFills()) commands.push_back(Expand(fill, key));
  return commands;
}

void CommandGrammar::Focus(const Bytes& key, std::string_view type) {
  focus_ = key;
  const char usual = key[prefix_.size()];
  const std::pair<std::string_view, char> letters[] = {{"string", usual == 'n' || usual == 'p' ? usual : 's'},
                                                       {"hash", 'h'},
                                                       {"set", 'm'},
                                                       {"list", 'l'},
                                                       {"zset", 'z'},
                                                       {"stream", 'x'}};
  focus_type_ = 0;
  for (const auto& [name, letter] : letters) {
    if (name == type && (letter != 'x' || key != keys_.back())) focus_type_ = letter;
  }
}

/// The counts lie just above the sizes at which the server changes its ways.
RedisCommands CommandGrammar::DrawResizing() {
  constexpr uint64_t kCounts[] = {5, 10, 17, 17, 33, 65};
  constexpr uint64_t kIndexedCount = 400;
  constexpr uint64_t kRepeatedCommandsMax = 9;
  constexpr std::string_view kRepeats = " ...";
  resized_by_ = random_.Chance(0.02) ? kIndexedCount : kCounts[random_.Below(std::size(kCounts))];
  if (focus_ == keys_.back()) resized_by_ = kCounts[0];  // Each of its rows is as long as the key.
  std::string pattern(PickForType(patterns::Resizings(), focus_type_, random_));
  if (pattern.empty()) return {};
  if (!pattern.ends_with(kRepeats)) {
    RedisCommands commands(1 + random_.Below(kRepeatedCommandsMax));
    for (RedisWords& words : commands) words = Expand(pattern, focus_);
    return commands;
  }
  pattern.resize(pattern.size() - kRepeats.size());
  const std::string word = pattern.substr(pattern.rfind(' '));
  for (uint64_t i = 1; i < resized_by_; ++i) pattern += word;
  return {Expand(pattern, focus_)};
}

RedisCommands CommandGrammar::DrawTurn() {
  if (focus_type_ != 0 && random_.Chance(0.5)) return DrawResizing();
  focus_type_ = random_.Chance(0.7) ? focus_[prefix_.size()] : kKeyTypes[random_.Below(kKeyTypes.size())];
  if (focus_type_ == 'x' && focus_ == keys_.back()) focus_type_ = 'z';
  RedisCommands commands = {Expand(DrawOneOf(random_, patterns::Endings()), focus_)};
  std::ranges::move(DrawFill(focus_, focus_type_), std::back_inserter(commands));
  if (random_.Chance(0.3)) std::ranges::move(DrawResizing(), std::back_inserter(commands));
  return commands;
}

RedisWords CommandGrammar::DrawAboutFocus(bool timed) {
  const patterns::Patterns untimed = patterns::Untimed();
  const patterns::Patterns others = timed ? patterns::Timed() : patterns::Patterns();
  if (!timed && focus_type_ == 'm' && random_.Chance(0.05)) return Expand("SPOP $m");
  const int64_t percent = random_.Between(is_narrow_ ? 28 : 0, 99);
  const char type = percent < 35 || focus_type_ == 0 ? 'k' : focus_type_;
  while (true) {
    const size_t drawn = random_.Below(untimed.size() + others.size());
    const std::string_view pattern = drawn < untimed.size() ? untimed[drawn] : others[drawn - untimed.size()];
    if (percent < 15 || NamesKeyOfType(pattern, type)) return ExpandAndMutate(pattern);
  }
}

RedisCommands CommandGrammar::DrawSequence(bool timed) {
  const bool lacks_focus = focus_.empty();
  if (lacks_focus) Focus(DrawKey(), "none");
  RedisCommands commands;
  for (int64_t left = random_.Between(1, 7); left > 0; --left) {
    if (random_.Chance(focus_type_ == 0 ? 0.6 : kTurnShare))
      std::ranges::move(DrawTurn(), std::back_inserter(commands));
    commands.push_back(DrawAboutFocus(timed));
  }
  if (lacks_focus) focus_.clear();
  return KeepTimedIf(timed, std::move(commands));
}

RedisCommands CommandGrammar::DrawLongSequence(bool timed) {
  ORRERY_ASSERT(!focus_.empty());
  focus_type_ = focus_[prefix_.size()];
  RedisCommands commands = {{"DEL", focus_}, Expand(PickForType(patterns::SmallFills(), focus_type_, random_), focus_)};
  // The other group fills would add entries.
  for (const std::string_view fill : patterns::GroupFills()) {
    if (focus_type_ == 'x' && !fill.starts_with("XADD")) commands.push_back(Expand(fill, focus_));
  }
  is_narrow_ = true;
  for (int64_t left = random_.Between(12, 30); left > 0; --left) commands.push_back(DrawAboutFocus(timed));
  is_narrow_ = false;
  return KeepTimedIf(timed, std::move(commands));
}

RedisCommands CommandGrammar::DrawPopulation() {
  RedisCommands commands;
  for (const Bytes& key : keys_) std::ranges::move(DrawFill(key), std::back_inserter(commands));
  return commands;
}

RedisCommands CommandGrammar::DrawFlush(uint32_t database) {
  RedisCommands commands = {{"SELECT", std::to_string(kScratchDatabase)}, Expand("FLUSHDB |SYNC|ASYNC")};
  for (uint64_t left = random_.Below(4); left > 0; --left) {
    commands.push_back(Expand(DrawOneOf(random_, patterns::Fills())));
  }
  for (const std::string_view pattern : {"DBSIZE", "RANDOMKEY", "KEYS *|*1"}) commands.push_back(Expand(pattern));
  commands.push_back({"SELECT", std::to_string(database)});
  return commands;
}

RedisWords CommandGrammar::DrawScan() {
  return Expand(DrawOneOf(random_, patterns::Scans()));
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
