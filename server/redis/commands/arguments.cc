#include "server/redis/commands/arguments.h"

#include <algorithm>
#include <array>
#include <charconv>
#include <cmath>
#include <limits>
#include <string>

#include "runtime/fiber/long_work.h"
#include "server/redis/commands/command.h"

namespace orrery {
namespace {

/// Longer words are not numbers, and are not parsed.
constexpr size_t kNumberBytesMax = size_t{64} << 10;

char Lower(char byte) {
  return byte >= 'A' && byte <= 'Z' ? static_cast<char>(byte - 'A' + 'a') : byte;
}

}  // namespace

bool IsWord(ByteView word, std::string_view option) {
  YieldAfterWork();
  const auto same = [](char a, char b) { return Lower(a) == Lower(b); };
  return std::equal(word.begin(), word.end(), option.begin(), option.end(), same);
}

Bytes ToLower(ByteView word) {
  Bytes lower;
  lower.reserve(word.size());
  for (const char byte : word) {
    YieldInByteLoop(lower.size());
    lower += Lower(byte);
  }
  return lower;
}

std::string EchoedWord(ByteView word) {
  constexpr size_t kEchoedBytesMax = 128;
  return Printable(word, kEchoedBytesMax);
}

std::optional<int64_t> ParseInteger(ByteView text) {
  if (text.size() > kNumberBytesMax) return std::nullopt;
  YieldAfterWork(WorkOfBytes(text.size()));
  int64_t number = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), number);
  if (error != std::errc() || end != text.data() + text.size() || std::to_string(number) != text) return std::nullopt;
  return number;
}

Result<int64_t> RequireInteger(ByteView text) {
  const std::optional<int64_t> number = ParseInteger(text);
  return number ? Result(*number) : RedisNotAnInteger();
}

Result<int64_t> RequireAtLeast(int64_t least, ByteView text, std::string_view error) {
  const std::optional<int64_t> number = ParseInteger(text);
  return number && *number >= least ? Result(*number) : RedisError(error);
}

std::optional<uint64_t> ParseUnsigned(ByteView text) {
  uint64_t number = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), number);
  return error == std::errc() && end == text.data() + text.size() ? std::optional(number) : std::nullopt;
}

std::optional<double> ParseDouble(ByteView text) {
  if (text.size() > kNumberBytesMax) return std::nullopt;
  YieldAfterWork(WorkOfBytes(text.size()));
  if (text.starts_with('+')) {
    text.remove_prefix(1);
    if (text.starts_with('-')) return std::nullopt;
  }
  double number = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), number);
  if (error != std::errc() || end != text.data() + text.size() || std::isnan(number)) return std::nullopt;
  return number;
}

std::optional<double> ParseLenientDouble(ByteView text) {
  text = text.substr(0, kNumberBytesMax + 1);
  text = text.substr(0, text.find('\0'));
  if (text.empty()) return 0;
  if (text.size() > kNumberBytesMax) return std::nullopt;
  return ParseDouble(text.substr(std::min(text.find_first_not_of(" \t\n\v\f\r"), text.size())));
}

Result<int64_t> AddIntegers(int64_t a, int64_t b) {
  int64_t sum = 0;
  if (__builtin_add_overflow(a, b, &sum)) return RedisError("ERR increment or decrement would overflow");
  return sum;
}

Result<uint32_t> ParseDatabase(ByteView text) {
  ORRERY_ASSIGN_OR_RETURN(const int64_t number, RequireInteger(text));
  if (number < 0 || number >= kRedisDatabases) return RedisError("ERR DB index is out of range");
  return static_cast<uint32_t>(number);
}

RedisMoment RedisMoment::OfCommand(std::string_view name) {
  return {.ms_per_unit = name.starts_with('p') || name.starts_with("hp") ? 1 : 1000,
          .absolute = name.ends_with("at") || name.ends_with("time")};
}

std::optional<RedisMoment> RedisMoment::Named(ByteView word) {
  if (IsWord(word, "EX")) return RedisMoment{.ms_per_unit = 1000};
  if (IsWord(word, "PX")) return RedisMoment{};
  if (IsWord(word, "EXAT")) return RedisMoment{.ms_per_unit = 1000, .absolute = true};
  if (IsWord(word, "PXAT")) return RedisMoment{.absolute = true};
  return std::nullopt;
}

bool RedisCondition::Add(ByteView word) {
  bool* const option = IsWord(word, "NX")   ? &only_new
                       : IsWord(word, "XX") ? &only_old
                       : IsWord(word, "GT") ? &greater
                       : IsWord(word, "LT") ? &less
                                            : nullptr;
  if (option != nullptr) *option = true;
  return option != nullptr;
}

bool RedisCondition::AllowsExpiry(uint64_t old_ms, uint64_t new_ms) const {
  if (only_new) return old_ms == 0;
  if (only_old && old_ms == 0) return false;
  if (greater) return old_ms != 0 && new_ms > old_ms;
  return !less || old_ms == 0 || new_ms < old_ms;
}

Result<uint64_t> ParseMoment(RedisCall& call, const RedisMoment& moment, ByteView text) {
  ORRERY_ASSIGN_OR_RETURN(const int64_t count, RequireInteger(text));
  ORRERY_ASSIGN_OR_RETURN(const uint64_t now, call.transaction.NowMs());
  int64_t ms = 0;
  const int64_t base = moment.absolute ? 0 : static_cast<int64_t>(now);
  if (__builtin_mul_overflow(count, moment.ms_per_unit, &ms) || __builtin_add_overflow(ms, base, &ms)) {
    return RedisBadExpiry(call.command);
  }
  return static_cast<uint64_t>(std::max<int64_t>(ms, 1));
}

Result<Duration> ParseTimeout(ByteView text) {
  constexpr double kSecondsMax = 1e9;
  const std::optional<double> count = ParseDouble(text);
  if (!count || *count > kSecondsMax) return RedisError("ERR timeout is not a float or out of range");
  if (*count < 0) return RedisError("ERR timeout is negative");
  const auto nanos = static_cast<int64_t>(*count * 1e9);
  return Duration(*count > 0 ? std::max<int64_t>(nanos, 1) : 0);
}

Result<Duration> ParseTimeoutMs(ByteView text) {
  ORRERY_ASSIGN_OR_RETURN(const int64_t ms,
                          RequireAtLeast(INT64_MIN, text, "ERR timeout is not an integer or out of range"));
  if (ms < 0) return RedisError("ERR timeout is negative");
  // Nanoseconds cannot hold more than 292 years, which is as good as for ever.
  return Duration(milliseconds(std::min<int64_t>(ms, Duration::max() / milliseconds(1))));
}

Slice SliceOf(int64_t first, int64_t last, int64_t count) {
  if (first < 0) first = std::max<int64_t>(first + count, 0);
  first = std::min(first, count);
  if (last < 0) last += count;
  last = std::min(last, count - 1);
  return {.begin = first, .end = std::max(first, last + 1)};
}

Slice StringSliceOf(int64_t first, int64_t last, int64_t count) {
  if (first < 0 && last < 0 && first > last) return {};
  return SliceOf(first, std::max(last, -count), count);
}

Result<RedisKeyWords> ParseKeyWords(const RedisCall& call, size_t counted_at) {
  ORRERY_ASSIGN_OR_RETURN(const int64_t count,
                          RequireAtLeast(1, call[counted_at], "ERR numkeys should be greater than 0"));
  if (static_cast<uint64_t>(count) >= call.size() - counted_at) return RedisSyntaxError();
  return RedisKeyWords{.begin = counted_at + 1, .end = counted_at + 1 + static_cast<size_t>(count)};
}

Result<int64_t> ParseCountLimit(const RedisCall& call, size_t at) {
  constexpr int64_t kAll = std::numeric_limits<int64_t>::max();
  if (at == call.size()) return kAll;
  if (at + 2 != call.size() || !IsWord(call[at], "LIMIT")) return RedisSyntaxError();
  ORRERY_ASSIGN_OR_RETURN(const int64_t limit, RequireAtLeast(0, call[at + 1], "ERR LIMIT can't be negative"));
  return limit == 0 ? kAll : limit;
}

Result<int64_t> ParsePopCount(const RedisCall& call) {
  return call.size() < 3 ? Result<int64_t>(1)
                         : RequireAtLeast(0, call[2], "ERR value is out of range, must be positive");
}

Result<RedisPopMany> ParsePopMany(const RedisCall& call, std::string_view lowest, std::string_view highest) {
  RedisPopMany asked;
  asked.is_counted = call.command.counted_at != 0;
  const bool waits = (call.command.flags & kRedisBlocks) != 0;
  if (waits) {
    ORRERY_ASSIGN_OR_RETURN(asked.patience, ParseTimeout(asked.is_counted ? call[1] : call.words.back()));
  }
  if (!asked.is_counted) {
    asked.keys = {.begin = 1, .end = call.size() - 1};
    asked.lowest = call.command.name == "blpop" || call.command.name == "bzpopmin";
    return asked;
  }
  ORRERY_ASSIGN_OR_RETURN(asked.keys, ParseKeyWords(call, waits ? 2 : 1));
  size_t at = asked.keys.end;
  if (at == call.size()) return RedisSyntaxError();
  asked.lowest = IsWord(call[at], lowest);
  if (!asked.lowest && !IsWord(call[at], highest)) return RedisSyntaxError();
  if (++at == call.size()) return asked;
  if (at + 2 != call.size() || !IsWord(call[at], "COUNT")) return RedisSyntaxError();
  ORRERY_ASSIGN_OR_RETURN(asked.count, RequireAtLeast(1, call[at + 1], "ERR count should be greater than 0"));
  return asked;
}

}  // namespace orrery
