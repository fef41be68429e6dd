#include <algorithm>
#include <charconv>

#include "runtime/base/tunable_size.h"
#include "server/redis/commands/arguments.h"
#include "server/redis/commands/cluster_scopes.h"
#include "server/redis/commands/scan.h"
#include "server/redis/commands/shared.h"
#include "server/redis/data/access.h"
#include "server/redis/data/glob.h"
#include "server/redis/data/key_walk.h"
#include "server/redis/data/member_rows.h"
#include "server/redis/data/row_sampler.h"

// Keys of whatever type.

namespace orrery {
namespace {

constexpr uint32_t kWalkPlaces = 1024;
constexpr TunableSize kWalkPage("size.redis.walked_keys", kWalkPlaces);
/// FLUSHDB removes so many keys in one transaction.
constexpr size_t kFlushKeys = 4096;
/// The rows of a collection move with its name, all in one transaction.
constexpr uint64_t kRenamedRowsMax = 100'000;

/// DEL and UNLINK.
Status Delete(RedisCall& call) {
  std::vector<Bytes> places = call.Places(1);
  const TrashOnExit free_places(call.trash(), places);
  ORRERY_ASSIGN_OR_RETURN(auto records, call.transaction.FindAll(places, RedisTransaction::Need::kRemoval));
  const TrashOnExit free_records(call.trash(), records);
  for (const auto& [place, record] : records) ORRERY_RETURN_IF_ERROR(call.transaction.Remove(place, record));
  return call.ReplyInteger(records.size());
}

/// EXISTS and TOUCH: a key that is named twice counts twice.
Status Exists(RedisCall& call) {
  std::vector<Bytes> places = call.Places(1);
  const TrashOnExit free_places(call.trash(), places);
  ORRERY_ASSIGN_OR_RETURN(auto records, call.transaction.FindAll(places, RedisTransaction::Need::kHeads));
  const TrashOnExit free_records(call.trash(), records);
  const auto there = [&records](const Bytes& place) {
    YieldAfterWork();
    return records.contains(place);
  };
  return call.ReplyInteger(std::count_if(places.begin(), places.end(), there));
}

Status Type(RedisCall& call) {
  ORRERY_ASSIGN_OR_RETURN(const std::optional<RedisRecord> record, call.transaction.Find(call.Place(1)));
  call.reply.Simple(record ? RedisTypeName(record->type) : "none");
  return Status::Ok();
}

/// NX, XX, GT and LT of EXPIRE: whether the new moment may be set where the old one is.
Result<bool> MayExpire(const RedisCall& call, uint64_t old_ms, uint64_t new_ms) {
  RedisCondition condition;
  for (size_t i = 3; i < call.size(); ++i) {
    if (!condition.Add(call[i])) return RedisError("ERR Unsupported option " + EchoedWord(call[i]));
  }
  if (condition.only_new && (condition.only_old || condition.greater || condition.less)) {
    return RedisError("ERR NX and XX, GT or LT options at the same time are not compatible");
  }
  if (condition.greater && condition.less)
    return RedisError("ERR GT and LT options at the same time are not compatible");
  return condition.AllowsExpiry(old_ms, new_ms);
}

/// EXPIRE, PEXPIRE, EXPIREAT and PEXPIREAT.
Status Expire(RedisCall& call) {
  ORRERY_ASSIGN_OR_RETURN(const uint64_t expires_ms,
                          ParseMoment(call, RedisMoment::OfCommand(call.command.name), call[2]));
  ORRERY_ASSIGN_OR_RETURN(std::optional<RedisRecord> record, call.transaction.Find(call.Place(1)));
  ORRERY_ASSIGN_OR_RETURN(const bool may, MayExpire(call, record ? record->expires_ms : 0, expires_ms));
  call.reply.Integer(record && may ? 1 : 0);
  return record && may ? call.SetExpiry(*record, expires_ms) : Status::Ok();
}

/// TTL, PTTL, EXPIRETIME and PEXPIRETIME.
Status TellExpiry(RedisCall& call) {
  ORRERY_ASSIGN_OR_RETURN(const std::optional<RedisRecord> record, call.transaction.Find(call.Place(1)));
  ORRERY_ASSIGN_OR_RETURN(const uint64_t now_ms, call.transaction.NowMs());
  int64_t answer = record ? -1 : -2;
  if (record && record->expires_ms != 0) {
    const RedisMoment moment = RedisMoment::OfCommand(call.command.name);
    const uint64_t ms = std::min<uint64_t>(record->expires_ms, INT64_MAX) - (moment.absolute ? 0 : now_ms);
    answer = static_cast<int64_t>(moment.ms_per_unit == 1 ? ms : (ms + 500) / 1000);
  }
  return call.ReplyInteger(answer);
}

Status Persist(RedisCall& call) {
  ORRERY_ASSIGN_OR_RETURN(std::optional<RedisRecord> record, call.transaction.Find(call.Place(1)));
  const bool changes = record && record->expires_ms != 0;
  call.reply.Integer(changes ? 1 : 0);
  return changes ? call.SetExpiry(*record, 0) : Status::Ok();
}

/// Copies the rows of a collection to another key. The new ones belong to a new incarnation.
Status CopyRows(RedisCall& call, const Bytes& from, const Bytes& to, const RedisRecord& old, const RedisRecord& made) {
  if (!old.has_rows()) return Status::Ok();
  if (old.count > kRenamedRowsMax) {
    return RedisError("ERR the key has " + std::to_string(old.count) + " members, and at most " +
                      std::to_string(kRenamedRowsMax) + " can be renamed, moved or copied");
  }
  for (const char kind : kRedisRowKinds) {
    if (old.type != RedisType::kStream) {
      const Bytes target = RedisRows(to, made.incarnation, kind);
      ORRERY_RETURN_IF_ERROR(CopyMemberRows(call.transaction, RowsOf(from, old, kind), target));
      continue;
    }
    ORRERY_ASSIGN_OR_RETURN(std::vector<KeyValue> rows, call.transaction.Scan(RowsOf(from, old, kind)));
    const TrashOnExit free_rows(call.trash(), rows);
    const size_t prefix = RedisRows(from, old.incarnation, kind).size();
    for (KeyValue& row : rows) {
      const Bytes key = RedisRows(to, made.incarnation, kind) + row.key.substr(prefix);
      ORRERY_RETURN_IF_ERROR(call.transaction.PutRow(key, std::move(row.value)));
    }
  }
  return Status::Ok();
}

/// Moves or copies the key that is word 1. False: it does not exist, or the target is in the way.
Result<bool> Move(RedisCall& call, const Bytes& to, bool replaces, bool keeps_source) {
  const Bytes from = call.Place(1);
  ORRERY_ASSIGN_OR_RETURN(const std::optional<RedisRecord> source, call.transaction.Find(from));
  if (!source) return call.command.name.starts_with("rename") ? RedisError("ERR no such key") : Result(false);
  ORRERY_ASSIGN_OR_RETURN(const std::optional<RedisRecord> target, call.transaction.Find(to));
  if (from == to || (target && !replaces)) return false;
  if (target) ORRERY_RETURN_IF_ERROR(call.transaction.Remove(to, *target));
  ORRERY_ASSIGN_OR_RETURN(const Timestamp start, call.transaction.Start());
  RedisRecord made = *source;
  made.incarnation = start.value();
  ORRERY_RETURN_IF_ERROR(call.transaction.Put(to, made));
  ORRERY_RETURN_IF_ERROR(CopyRows(call, from, to, *source, made));
  if (!keeps_source) ORRERY_RETURN_IF_ERROR(call.transaction.Remove(from, *source));
  return true;
}

/// RENAME and RENAMENX.
Status Rename(RedisCall& call) {
  const bool replaces = call.command.name == "rename";
  ORRERY_ASSIGN_OR_RETURN(const bool done, Move(call, call.Place(2), replaces, false));
  return replaces ? call.ReplyOk() : call.ReplyInteger(done ? 1 : 0);
}

/// Answers MOVE or COPY.
Status MoveElsewhere(RedisCall& call, const Bytes& to, bool replaces, bool keeps_source) {
  if (to == call.Place(1)) return RedisError("ERR source and destination objects are the same");
  ORRERY_ASSIGN_OR_RETURN(const bool done, Move(call, to, replaces, keeps_source));
  return call.ReplyInteger(done ? 1 : 0);
}

/// MOVE: to another database.
Status MoveAway(RedisCall& call) {
  ORRERY_ASSIGN_OR_RETURN(const uint32_t database, ParseDatabase(call[2]));
  return MoveElsewhere(call, RedisPlace(database, call[1]), false, false);
}

Status Copy(RedisCall& call) {
  bool replaces = false;
  uint32_t database = call.choices.database;
  for (size_t i = 3; i < call.size(); ++i) {
    if (IsWord(call[i], "REPLACE")) {
      replaces = true;
    } else if (IsWord(call[i], "DB") && i + 1 < call.size()) {
      ORRERY_ASSIGN_OR_RETURN(database, ParseDatabase(call[++i]));
    } else {
      return RedisSyntaxError();
    }
  }
  return MoveElsewhere(call, RedisPlace(database, call[2]), replaces, true);
}

Status Count(RedisCall& call) {
  ORRERY_ASSIGN_OR_RETURN(const RedisSlots slots, RedisSlotsCoveredBy(call));
  RedisKeyWalk walk(call.transaction, call.choices.database, "", slots);
  int64_t count = 0;
  while (!walk.ended()) {
    ORRERY_ASSIGN_OR_RETURN(const auto found, walk.Next(kWalkPage.Cap(kWalkPlaces)));
    count += static_cast<int64_t>(found.size());
  }
  return call.ReplyInteger(count);
}

Status Keys(RedisCall& call) {
  ORRERY_ASSIGN_OR_RETURN(const RedisSlots slots, RedisSlotsCoveredBy(call));
  RedisKeyWalk walk(call.transaction, call.choices.database, "", slots);
  std::vector<Bytes> keys;
  const TrashOnExit free_keys(call.trash(), keys);
  size_t bytes = 0;
  while (!walk.ended()) {
    ORRERY_ASSIGN_OR_RETURN(auto found, walk.Next(kWalkPage.Cap(kWalkPlaces)));
    for (RedisKeyWalk::Found& one : found) {
      if (!MatchesGlob(call[1], one.key)) continue;
      bytes += one.key.size() + sizeof(Bytes);
      ORRERY_RETURN_IF_ERROR(call.transaction.Hold(bytes));
      PushInSlices(keys, std::move(one.key));
    }
  }
  call.reply.Strings(keys);
  return Status::Ok();
}

/// The first key that exists from a random place on.
Status RandomKey(RedisCall& call) {
  constexpr uint32_t kPlaces = 32;
  ORRERY_ASSIGN_OR_RETURN(const RedisSlots slots, RedisSlotsCoveredBy(call));
  RedisRange all{.begin = RedisDatabase(call.choices.database), .end = RedisDatabase(call.choices.database)};
  ++all.end.back();
  RedisRowSampler sampler(call.transaction, call.shared.draws, all, RedisRowSampler::Unit::kKey, std::nullopt);
  ORRERY_ASSIGN_OR_RETURN(const std::optional<Bytes> place, sampler.Draw());
  for (const Bytes& from : {place.value_or(Bytes()), Bytes()}) {
    RedisKeyWalk walk(call.transaction, call.choices.database, from, slots);
    while (!walk.ended()) {
      ORRERY_ASSIGN_OR_RETURN(const auto found, walk.Next(kPlaces));
      if (found.empty()) continue;
      return call.ReplyBulk(found.front().key);
    }
  }
  return call.ReplyNull();
}

Status Scan(RedisCall& call) {
  ORRERY_ASSIGN_OR_RETURN(const RedisScan scan, ParseScan(call, 1, RedisDatabase(call.choices.database)));
  RedisKeyWalk walk(call.transaction, call.choices.database, scan.position, scan.slots);
  ORRERY_ASSIGN_OR_RETURN(auto found, walk.Next(scan.count));
  // Expired keys and the rows of collections do not count against COUNT.
  constexpr TunableSize kDeadPagesMax("size.redis.dead_pages", 16);
  bool is_dead = found.empty();
  for (size_t pages = 0; found.size() < scan.count && !walk.ended() && !kDeadPagesMax.ReachedBy(pages); ++pages) {
    ORRERY_ASSIGN_OR_RETURN(auto more,
                            walk.Next(is_dead ? kWalkPage.Cap(kWalkPlaces) : std::min(scan.count, kWalkPlaces)));
    is_dead = more.empty();
    for (RedisKeyWalk::Found& one : more) PushInSlices(found, std::move(one));
  }
  const bool has_more = found.size() > scan.count;
  const Bytes position = has_more ? found[scan.count].place : walk.position();
  if (has_more) found.resize(scan.count);
  std::erase_if(found, [&scan](const RedisKeyWalk::Found& one) {
    return !MatchesGlob(scan.pattern, one.key) || (!scan.type.empty() && RedisTypeName(one.record.type) != scan.type);
  });
  call.reply.Array(2);
  call.reply.Bulk(walk.ended() && !has_more ? "0" : std::to_string(KeepScanCursor(call, position, scan.slots)));
  call.reply.Array(found.size());
  for (const RedisKeyWalk::Found& one : found) call.reply.Bulk(one.key);
  return Status::Ok();
}

/// FLUSHDB and FLUSHALL: portion by portion, from the first database that has something.
Status Flush(RedisCall& call) {
  const bool known = call.size() == 1 || (call.size() == 2 && (IsWord(call[1], "ASYNC") || IsWord(call[1], "SYNC")));
  if (!known) return RedisSyntaxError();
  const bool all = call.command.name == "flushall";
  const uint32_t first = all ? 0 : call.choices.database;
  const uint32_t last = all ? kRedisDatabases - 1 : first;
  ORRERY_ASSIGN_OR_RETURN(const RedisSlots slots, RedisSlotsCoveredBy(call));
  size_t removed = 0;
  for (uint32_t database = first; database <= last; ++database) {
    const Bytes begin = RedisDatabase(database);
    const bool begun = call.position.starts_with(begin);
    if (!begun && call.position > begin) continue;
    // What is removed is still passed over for a while: nobody should do so again and again.
    RedisKeyWalk walk(call.transaction, database, begun ? call.position : Bytes(), slots);
    while (!walk.ended()) {
      ORRERY_ASSIGN_OR_RETURN(const auto found, walk.Next(kWalkPage.Cap(kWalkPlaces)));
      for (const RedisKeyWalk::Found& one : found) {
        ORRERY_RETURN_IF_ERROR(call.transaction.Remove(one.place, one.record));
      }
      removed += found.size();
      call.goes_on = removed >= kFlushKeys;
      call.position = walk.position();
      if (call.goes_on) break;
    }
    if (call.goes_on) break;
  }
  return call.ReplyOk();
}

constexpr RedisCommand kCommands[] = {
    {"copy", -3, kRedisWrites, Copy, 1, 2, 1},
    {"dbsize", 1, kRedisReads, Count},
    {"del", -2, kRedisWrites | kRedisRecords, Delete, 1, -1, 1},
    {"exists", -2, kRedisReads | kRedisRecords, Exists, 1, -1, 1},
    {"expire", -3, kRedisWrites | kRedisRecords, Expire, 1, 1, 1},
    {"expireat", -3, kRedisWrites | kRedisRecords, Expire, 1, 1, 1},
    {"expiretime", 2, kRedisReads | kRedisRecords, TellExpiry, 1, 1, 1},
    {"flushall", -1, kRedisWrites, Flush},
    {"flushdb", -1, kRedisWrites, Flush},
    {"keys", 2, kRedisReads, Keys},
    {"move", 3, kRedisWrites, MoveAway, 1, 1, 1},
    {"persist", 2, kRedisWrites | kRedisRecords, Persist, 1, 1, 1},
    {"pexpire", -3, kRedisWrites | kRedisRecords, Expire, 1, 1, 1},
    {"pexpireat", -3, kRedisWrites | kRedisRecords, Expire, 1, 1, 1},
    {"pexpiretime", 2, kRedisReads | kRedisRecords, TellExpiry, 1, 1, 1},
    {"pttl", 2, kRedisReads | kRedisRecords, TellExpiry, 1, 1, 1},
    {"randomkey", 1, kRedisReads, RandomKey},
    {"rename", 3, kRedisWrites | kRedisPushes, Rename, 1, 2, 1},
    {"renamenx", 3, kRedisWrites | kRedisPushes, Rename, 1, 2, 1},
    {"scan", -2, kRedisReads, Scan},
    {"touch", -2, kRedisReads | kRedisRecords, Exists, 1, -1, 1},
    {"ttl", 2, kRedisReads | kRedisRecords, TellExpiry, 1, 1, 1},
    {"type", 2, kRedisReads | kRedisRecords, Type, 1, 1, 1},
    {"unlink", -2, kRedisWrites | kRedisRecords, Delete, 1, -1, 1},
};

}  // namespace

std::span<const RedisCommand> RedisKeyCommands() {
  return kCommands;
}

}  // namespace orrery
