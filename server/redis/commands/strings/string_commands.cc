#include <algorithm>

#include "server/redis/commands/arguments.h"
#include "server/redis/commands/command.h"
#include "server/redis/commands/strings/string.h"

// Strings as a whole and in parts. See counter_commands.cc for numbers.

namespace orrery {
namespace {

Status TellValue(RedisCall& call, const std::optional<RedisRecord>& record) {
  return record ? call.ReplyBulk(record->value) : call.ReplyNull();
}

/// What stands behind key and value of SET, or behind the key of GETEX.
struct SetOptions {
  bool only_new = false;
  bool only_old = false;
  bool get = false;
  bool keeps_expiry = false;
  bool persists = false;
  std::optional<uint64_t> expires_ms;
};

/// Unlike EXPIRE, the commands for strings refuse a number below 1.
Result<uint64_t> ParsePositiveMoment(RedisCall& call, const RedisMoment& moment, ByteView text) {
  return ParseInteger(text).value_or(1) > 0 ? ParseMoment(call, moment, text) : RedisBadExpiry(call.command);
}

/// `for_set`: else GETEX.
Result<SetOptions> ParseSetOptions(RedisCall& call, size_t from, bool for_set) {
  SetOptions options;
  for (size_t i = from; i < call.size(); ++i) {
    const Bytes& word = call[i];
    const std::optional<RedisMoment> moment = RedisMoment::Named(word);
    const bool has_expiry = options.expires_ms || options.keeps_expiry || options.persists;
    if (moment && !has_expiry && i + 1 < call.size()) {
      ORRERY_ASSIGN_OR_RETURN(options.expires_ms, ParsePositiveMoment(call, *moment, call[++i]));
    } else if (for_set && IsWord(word, "NX") && !options.only_old) {
      options.only_new = true;
    } else if (for_set && IsWord(word, "XX") && !options.only_new) {
      options.only_old = true;
    } else if (for_set && IsWord(word, "GET")) {
      options.get = true;
    } else if (for_set && IsWord(word, "KEEPTTL") && !has_expiry) {
      options.keeps_expiry = true;
    } else if (!for_set && IsWord(word, "PERSIST") && !has_expiry) {
      options.persists = true;
    } else {
      return RedisSyntaxError();
    }
  }
  return options;
}

Status Set(RedisCall& call) {
  ORRERY_ASSIGN_OR_RETURN(const SetOptions options, ParseSetOptions(call, 3, true));
  const Bytes place = call.Place(1);
  RedisRecord record{.expires_ms = options.expires_ms.value_or(0), .value = call[2]};
  std::optional<RedisRecord> old;
  // Without a condition nothing is read: whatever is there goes.
  if (options.only_new || options.only_old || options.get || options.keeps_expiry) {
    ORRERY_ASSIGN_OR_RETURN(old, call.transaction.Find(place));
  }
  if (options.get && old && old->type != RedisType::kString) return RedisWrongType();
  if (options.get && old) ORRERY_RETURN_IF_ERROR(RedisString::Load(call, place, *old));
  const bool sets = !(options.only_new && old) && !(options.only_old && !old);
  if (options.keeps_expiry && old) record.expires_ms = old->expires_ms;
  if (sets) ORRERY_RETURN_IF_ERROR(call.PutString(place, std::move(record)));
  if (options.get) return TellValue(call, old);
  return sets ? call.ReplyOk() : call.ReplyNull();
}

/// SETEX and PSETEX.
Status SetExpiring(RedisCall& call) {
  ORRERY_ASSIGN_OR_RETURN(const uint64_t expires_ms,
                          ParsePositiveMoment(call, RedisMoment::OfCommand(call.command.name), call[2]));
  ORRERY_RETURN_IF_ERROR(call.PutString(call.Place(1), {.expires_ms = expires_ms, .value = call[3]}));
  return call.ReplyOk();
}

Status SetIfNew(RedisCall& call) {
  ORRERY_ASSIGN_OR_RETURN(const std::optional<RedisRecord> old, call.transaction.Find(call.Place(1)));
  if (!old) ORRERY_RETURN_IF_ERROR(call.PutString(call.Place(1), {.value = call[2]}));
  return call.ReplyInteger(old ? 0 : 1);
}

Status Get(RedisCall& call) {
  ORRERY_ASSIGN_OR_RETURN(const RedisString string, RedisString::Find(call, 1));
  return string.exists() ? string.Tell(0, string.size()) : call.ReplyNull();
}

Status GetSet(RedisCall& call) {
  ORRERY_ASSIGN_OR_RETURN(const std::optional<RedisRecord> old, call.Find(1, RedisType::kString));
  ORRERY_RETURN_IF_ERROR(call.PutString(call.Place(1), {.value = call[2]}));
  return TellValue(call, old);
}

Status GetDelete(RedisCall& call) {
  ORRERY_ASSIGN_OR_RETURN(const std::optional<RedisRecord> record, call.Find(1, RedisType::kString));
  if (record) ORRERY_RETURN_IF_ERROR(call.transaction.Remove(call.Place(1), *record));
  return TellValue(call, record);
}

Status GetExpiring(RedisCall& call) {
  ORRERY_ASSIGN_OR_RETURN(const SetOptions options, ParseSetOptions(call, 2, false));
  ORRERY_ASSIGN_OR_RETURN(std::optional<RedisRecord> record, call.Find(1, RedisType::kString));
  const bool changes = options.expires_ms || (options.persists && record && record->expires_ms != 0);
  if (record && changes) ORRERY_RETURN_IF_ERROR(call.SetExpiry(*record, options.expires_ms.value_or(0)));
  return TellValue(call, record);
}

Status GetMany(RedisCall& call) {
  call.outlet = nullptr;  // It may name a key any number of times, so its reply has to obey the limits.
  std::vector<Bytes> places = call.Places(1);
  const TrashOnExit free_places(call.trash(), places);
  ORRERY_ASSIGN_OR_RETURN(auto records, call.transaction.FindAll(places));
  const TrashOnExit free_records(call.trash(), records);
  call.reply.Array(places.size());
  for (const Bytes& place : places) {
    if (call.reply.full()) return RedisReplyTooLarge(call.reply);
    const auto found = records.find(place);
    if (found == records.end() || found->second.type != RedisType::kString) {
      call.reply.Null();
    } else if (found->second.is_paged()) {
      ORRERY_RETURN_IF_ERROR(RedisString(call, place, found->second).Tell(0, found->second.length));
    } else {
      call.reply.Bulk(found->second.value);
    }
  }
  return Status::Ok();
}

/// MSET and MSETNX.
Status SetMany(RedisCall& call) {
  if (call.size() % 2 == 0) return RedisWrongCount(call.command);
  const bool only_new = call.command.name == "msetnx";
  if (only_new) {
    std::vector<Bytes> places = call.Places(1, 2);
    const TrashOnExit free_places(call.trash(), places);
    ORRERY_ASSIGN_OR_RETURN(auto records, call.transaction.FindAll(places, RedisTransaction::Need::kHeads));
    const TrashOnExit free_records(call.trash(), records);
    if (!records.empty()) return call.ReplyInteger(0);
  }
  for (size_t i = 1; i < call.size(); i += 2) {
    ORRERY_RETURN_IF_ERROR(call.PutString(call.Place(i), {.value = call[i + 1]}));
  }
  return only_new ? call.ReplyInteger(1) : call.ReplyOk();
}

Status Append(RedisCall& call) {
  ORRERY_ASSIGN_OR_RETURN(RedisString string, RedisString::Find(call, 1));
  ORRERY_RETURN_IF_ERROR(string.Write(string.size(), call[2]));
  call.reply.Integer(static_cast<int64_t>(string.size()));
  return string.Save();
}

Status Length(RedisCall& call) {
  ORRERY_ASSIGN_OR_RETURN(const RedisString string, RedisString::Find(call, 1));
  return call.ReplyInteger(string.size());
}

Status GetRange(RedisCall& call) {
  ORRERY_ASSIGN_OR_RETURN(const int64_t first, RequireInteger(call[2]));
  ORRERY_ASSIGN_OR_RETURN(const int64_t last, RequireInteger(call[3]));
  ORRERY_ASSIGN_OR_RETURN(const RedisString string, RedisString::Find(call, 1));
  const Slice slice = StringSliceOf(first, last, static_cast<int64_t>(string.size()));
  if (slice.size() <= 0) return string.Tell(0, 0);
  return string.Tell(static_cast<uint64_t>(slice.begin), static_cast<uint64_t>(slice.end));
}

Status SetRange(RedisCall& call) {
  ORRERY_ASSIGN_OR_RETURN(const int64_t offset, RequireInteger(call[2]));
  if (offset < 0) return RedisError("ERR offset is out of range");
  ORRERY_ASSIGN_OR_RETURN(RedisString string, RedisString::Find(call, 1));
  if (!call[3].empty()) {
    ORRERY_RETURN_IF_ERROR(string.Write(static_cast<uint64_t>(offset), call[3]));
    ORRERY_RETURN_IF_ERROR(string.Save());
  }
  return call.ReplyInteger(string.size());
}

constexpr RedisCommand kCommands[] = {
    {"append", 3, kRedisWrites | kRedisRecords, Append, 1, 1, 1},
    {"get", 2, kRedisReads | kRedisRecords, Get, 1, 1, 1},
    {"getdel", 2, kRedisWrites | kRedisRecords, GetDelete, 1, 1, 1},
    {"getex", -2, kRedisWrites | kRedisRecords, GetExpiring, 1, 1, 1},
    {"getrange", 4, kRedisReads | kRedisRecords, GetRange, 1, 1, 1},
    {"getset", 3, kRedisWrites | kRedisRecords, GetSet, 1, 1, 1},
    {"mget", -2, kRedisReads | kRedisRecords, GetMany, 1, -1, 1},
    {"mset", -3, kRedisWrites | kRedisRecords | kRedisBlind, SetMany, 1, -1, 2},
    {"msetnx", -3, kRedisWrites | kRedisRecords, SetMany, 1, -1, 2},
    {"psetex", 4, kRedisWrites | kRedisRecords | kRedisBlind, SetExpiring, 1, 1, 1},
    {"set", -3, kRedisWrites | kRedisRecords | kRedisBlind, Set, 1, 1, 1},
    {"setex", 4, kRedisWrites | kRedisRecords | kRedisBlind, SetExpiring, 1, 1, 1},
    {"setnx", 3, kRedisWrites | kRedisRecords, SetIfNew, 1, 1, 1},
    {"setrange", 4, kRedisWrites | kRedisRecords, SetRange, 1, 1, 1},
    {"strlen", 2, kRedisReads | kRedisRecords, Length, 1, 1, 1},
    {"substr", 4, kRedisReads | kRedisRecords, GetRange, 1, 1, 1},
};

}  // namespace

std::span<const RedisCommand> RedisStringCommands() {
  return kCommands;
}

}  // namespace orrery
