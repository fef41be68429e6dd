#include <algorithm>

#include "server/redis/commands/arguments.h"
#include "server/redis/commands/collections/hash.h"

// Expiries of the fields of a hash, as in Redis 7.4. Each command answers with a number for each field.

namespace orrery {
namespace {

constexpr int64_t kNoSuchField = -2;
constexpr int64_t kNoFieldExpiry = -1;

/// Checks "FIELDS count" at word `at`, and answers for each of the fields that follow.
Status AnswerForFields(RedisCall& call, RedisHash& hash, size_t at,
                       FunctionRef<Result<int64_t>(const Bytes& name, RedisHash::Field& field)> answer) {
  if (!IsWord(call[at], "FIELDS")) {
    return RedisError("ERR Mandatory argument FIELDS is missing or not at the right position");
  }
  ORRERY_ASSIGN_OR_RETURN(const int64_t count,
                          RequireAtLeast(1, call[at + 1], "ERR Parameter `numFields` should be greater than 0"));
  if (static_cast<size_t>(count) != call.size() - at - 2) {
    return RedisError("ERR The `numfields` parameter must match the number of arguments");
  }
  call.reply.Array(call.size() - at - 2);
  ORRERY_RETURN_IF_ERROR(hash.ForEachNamed(at + 2, [&](const Bytes& name, RedisHash::Field& field) -> Status {
    ORRERY_ASSIGN_OR_RETURN(const int64_t number, field.value ? answer(name, field) : kNoSuchField);
    return call.ReplyInteger(number);
  }));
  return hash.Save();
}

/// HEXPIRE, HPEXPIRE, HEXPIREAT and HPEXPIREAT.
Status ExpireFields(RedisCall& call) {
  ORRERY_ASSIGN_OR_RETURN(RedisHash hash, RedisHash::Find(call));
  if (ParseInteger(call[2]).value_or(0) < 0) return RedisError("ERR invalid expire time, must be >= 0");
  ORRERY_ASSIGN_OR_RETURN(const uint64_t expires_ms,
                          ParseMoment(call, RedisMoment::OfCommand(call.command.name), call[2]));
  if (expires_ms > kRedisFieldExpiryMax) return RedisBadExpiry(call.command);
  ORRERY_ASSIGN_OR_RETURN(const uint64_t now_ms, call.transaction.NowMs());
  call.has_deleted_fields = expires_ms <= now_ms;
  RedisCondition condition;
  const size_t fields_at = condition.Add(call[3]) ? 4 : 3;
  return AnswerForFields(call, hash, fields_at, [&](const Bytes& name, RedisHash::Field& field) -> Result<int64_t> {
    if (!condition.AllowsExpiry(field.expires_ms, expires_ms)) return 0;
    ORRERY_RETURN_IF_ERROR(expires_ms > now_ms ? hash.SetExpiry(name, field, expires_ms) : hash.Erase(name, field));
    return expires_ms > now_ms ? 1 : 2;
  });
}

Status PersistFields(RedisCall& call) {
  ORRERY_ASSIGN_OR_RETURN(RedisHash hash, RedisHash::Find(call));
  return AnswerForFields(call, hash, 2, [&hash](const Bytes& name, RedisHash::Field& field) -> Result<int64_t> {
    if (field.expires_ms == 0) return kNoFieldExpiry;
    ORRERY_RETURN_IF_ERROR(hash.SetExpiry(name, field, 0));
    return 1;
  });
}

/// HTTL, HPTTL, HEXPIRETIME and HPEXPIRETIME. Seconds are rounded up.
Status ReplyFieldExpiries(RedisCall& call) {
  ORRERY_ASSIGN_OR_RETURN(RedisHash hash, RedisHash::Find(call));
  const RedisMoment moment = RedisMoment::OfCommand(call.command.name);
  return AnswerForFields(call, hash, 2, [&](const Bytes&, RedisHash::Field& field) -> Result<int64_t> {
    if (field.expires_ms == 0) return kNoFieldExpiry;
    ORRERY_ASSIGN_OR_RETURN(const uint64_t now_ms, call.transaction.NowMs());
    const auto ms =
        static_cast<int64_t>(std::min(field.expires_ms, kRedisFieldExpiryMax) - (moment.absolute ? 0 : now_ms));
    return (ms + moment.ms_per_unit - 1) / moment.ms_per_unit;
  });
}

constexpr uint32_t kChangesFields = kRedisWrites | kRedisRecords;
constexpr uint32_t kReadsFields = kRedisReads | kRedisRecords;

constexpr RedisCommand kFieldExpiryCommands[] = {
    {"hexpire", -6, kChangesFields, ExpireFields, 1, 1, 1},
    {"hexpireat", -6, kChangesFields, ExpireFields, 1, 1, 1},
    {"hexpiretime", -5, kReadsFields, ReplyFieldExpiries, 1, 1, 1},
    {"hpersist", -5, kChangesFields, PersistFields, 1, 1, 1},
    {"hpexpire", -6, kChangesFields, ExpireFields, 1, 1, 1},
    {"hpexpireat", -6, kChangesFields, ExpireFields, 1, 1, 1},
    {"hpexpiretime", -5, kReadsFields, ReplyFieldExpiries, 1, 1, 1},
    {"hpttl", -5, kReadsFields, ReplyFieldExpiries, 1, 1, 1},
    {"httl", -5, kReadsFields, ReplyFieldExpiries, 1, 1, 1},
};

}  // namespace

std::span<const RedisCommand> RedisFieldExpiryCommands() {
  return kFieldExpiryCommands;
}

}  // namespace orrery
