#include <charconv>
#include <cmath>
#include <cstdio>
#include <limits>

#include "server/redis/commands/arguments.h"
#include "server/redis/commands/command.h"

// Strings that hold numbers.

namespace orrery {
namespace {

/// INCR, DECR, INCRBY and DECRBY.
Status Add(RedisCall& call) {
  ORRERY_ASSIGN_OR_RETURN(const int64_t change, call.size() == 3 ? RequireInteger(call[2]) : Result<int64_t>(1));
  const bool subtracts = call.command.name.starts_with("decr");
  if (subtracts && change == std::numeric_limits<int64_t>::min()) return RedisError("ERR decrement would overflow");
  ORRERY_ASSIGN_OR_RETURN(std::optional<RedisRecord> old, call.Find(1, RedisType::kString));
  RedisRecord record = std::move(old).value_or(RedisRecord{.value = "0"});
  ORRERY_ASSIGN_OR_RETURN(const int64_t number, RequireInteger(record.value));
  ORRERY_ASSIGN_OR_RETURN(const int64_t sum, AddIntegers(number, subtracts ? -change : change));
  record.value = std::to_string(sum);
  ORRERY_RETURN_IF_ERROR(call.PutString(call.Place(1), record));
  return call.ReplyInteger(sum);
}

Status IncrementByFloat(RedisCall& call) {
  ORRERY_ASSIGN_OR_RETURN(std::optional<RedisRecord> old, call.Find(1, RedisType::kString));
  RedisRecord record = std::move(old).value_or(RedisRecord{.value = "0"});
  ORRERY_ASSIGN_OR_RETURN(record.value, AddDecimals(record.value, call[2]));
  ORRERY_RETURN_IF_ERROR(call.PutString(call.Place(1), record));
  return call.ReplyBulk(record.value);
}

constexpr RedisCommand kCommands[] = {
    {"decr", 2, kRedisWrites | kRedisRecords, Add, 1, 1, 1},
    {"decrby", 3, kRedisWrites | kRedisRecords, Add, 1, 1, 1},
    {"incr", 2, kRedisWrites | kRedisRecords, Add, 1, 1, 1},
    {"incrby", 3, kRedisWrites | kRedisRecords, Add, 1, 1, 1},
    {"incrbyfloat", 3, kRedisWrites | kRedisRecords, IncrementByFloat, 1, 1, 1},
};

}  // namespace

Result<Bytes> AddDecimals(ByteView a, ByteView b) {
  long double sum = 0;
  for (const ByteView text : {a, b}) {
    if (!ParseDouble(text)) return RedisNotAFloat();
    long double number = 0;
    const ByteView digits = text.starts_with('+') ? text.substr(1) : text;
    std::from_chars(digits.data(), digits.data() + digits.size(), number);
    sum += number;
  }
  if (!std::isfinite(static_cast<double>(sum))) return RedisError("ERR increment would produce NaN or Infinity");
  // 17 digits behind the point, as Redis has it, and then without those that say nothing.
  Bytes text(400, '\0');
  text.resize(static_cast<size_t>(std::snprintf(text.data(), text.size(), "%.17Lf", sum)));
  text.resize(text.find_last_not_of('0') + 1);
  if (text.ends_with('.')) text.pop_back();
  return text == "-0" ? "0" : text;
}

std::span<const RedisCommand> RedisCounterCommands() {
  return kCommands;
}

}  // namespace orrery
