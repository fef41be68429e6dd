#include <algorithm>
#include <bit>

#include "server/redis/commands/collections/list.h"
#include "server/redis/commands/dump/rdb.h"
#include "server/redis/commands/dump/stream_payload.h"
#include "server/redis/commands/strings/string.h"

// DUMP writes each type in its plainest encoding, under the oldest version that has it.

namespace orrery {
namespace {

Status DumpString(RedisCall& call, const RedisRecord& record, RdbWriter& out) {
  const RedisString string(call, call.Place(1), record);
  ORRERY_RETURN_IF_ERROR(call.transaction.Hold(string.size()));
  out.Type(RdbType::kString);
  out.Length(string.size());
  return string.Visit(0, string.size(), [&out](uint64_t, ByteView piece) {
    out.Raw(piece);
    return true;
  });
}

/// `dump` returns whether it has written the row. There must be `count` such rows.
Status DumpRows(RedisCall& call, const RedisSelection& rows, uint64_t count, RdbWriter& out,
                FunctionRef<bool(const KeyValue& row)> dump) {
  out.Length(count);
  const auto dump_and_hold = [&](const KeyValue& row) -> Result<bool> {
    if (dump(row)) --count;
    ORRERY_RETURN_IF_ERROR(call.transaction.Hold(out.size()));
    return true;
  };
  ORRERY_RETURN_IF_ERROR(WalkRows(call, rows, dump_and_hold));
  return count == 0 ? Status::Ok()
                    : Status(StatusCode::kCorruption, "the rows of a collection do not match its record");
}

Status DumpList(RedisCall& call, RdbWriter& out) {
  ORRERY_ASSIGN_OR_RETURN(RedisList list, RedisList::FindOrMake(call, 1));
  ORRERY_ASSIGN_OR_RETURN(const RedisSelection rows, list.Select({.begin = 0, .end = list.size()}));
  out.Type(RdbType::kList);
  return DumpRows(call, rows, static_cast<uint64_t>(list.size()), out, [&out](const KeyValue& row) {
    out.String(row.value);
    return true;
  });
}

/// Of a set or a sorted set.
Status DumpMembers(RedisCall& call, RedisType type, RdbWriter& out) {
  ORRERY_ASSIGN_OR_RETURN(const RedisCollection set, RedisCollection::FindOrMake(call, 1, type));
  out.Type(type == RedisType::kSet ? RdbType::kSet : RdbType::kSortedSet);
  return DumpRows(call, {.parts = {set.Range()}, .limit = set.size()}, set.size(), out, [&](const KeyValue& row) {
    out.String(set.MemberOf(row.key));
    if (type == RedisType::kSortedSet) out.Fixed64(std::bit_cast<uint64_t>(ScoreOf(row.value)));
    return true;
  });
}

Result<RdbVersion> DumpHash(RedisCall& call, RdbWriter& out) {
  ORRERY_ASSIGN_OR_RETURN(RedisCollection hash, RedisCollection::FindOrMake(call, 1, RedisType::kHash));
  ORRERY_ASSIGN_OR_RETURN(auto expiries, hash.expiries().Until(UINT64_MAX));
  const TrashOnExit free_expiries(call.trash(), expiries);
  ORRERY_ASSIGN_OR_RETURN(const uint64_t now_ms, expiries.empty() ? uint64_t{0} : call.transaction.NowMs());
  uint64_t count = hash.size();
  uint64_t first_ms = UINT64_MAX;
  for (const auto& [field, expires_ms] : expiries) {
    if (expires_ms > now_ms) first_ms = std::min(first_ms, expires_ms);
    if (expires_ms <= now_ms) --count;
    YieldAfterWork();
  }
  const bool has_expiries = first_ms != UINT64_MAX;
  out.Type(has_expiries ? RdbType::kHashWithExpiries : RdbType::kHash);
  if (has_expiries) out.Fixed64(first_ms);
  ORRERY_RETURN_IF_ERROR(
      DumpRows(call, {.parts = {hash.Range()}, .limit = hash.size()}, count, out, [&](const KeyValue& row) {
        const Bytes field = hash.MemberOf(row.key);
        const auto expiry = expiries.find(field);
        if (expiry != expiries.end() && expiry->second <= now_ms) return false;
        if (has_expiries) out.Length(expiry == expiries.end() ? 0 : expiry->second - first_ms + 1);
        out.String(field);
        out.String(row.value);
        return true;
      }));
  return has_expiries ? RdbVersion::kRedis74 : RdbVersion::kRedis5;
}

Result<RdbVersion> DumpValue(RedisCall& call, const RedisRecord& record, RdbWriter& out) {
  switch (record.type) {
    case RedisType::kHash: return DumpHash(call, out);
    case RedisType::kStream:
      out.Type(RdbType::kStreamWithCounters);
      ORRERY_RETURN_IF_ERROR(DumpRedisStream(call, out));
      return RdbVersion::kRedis7;
    case RedisType::kString: ORRERY_RETURN_IF_ERROR(DumpString(call, record, out)); break;
    case RedisType::kList: ORRERY_RETURN_IF_ERROR(DumpList(call, out)); break;
    case RedisType::kSet:
    case RedisType::kSortedSet: ORRERY_RETURN_IF_ERROR(DumpMembers(call, record.type, out)); break;
  }
  return RdbVersion::kRedis5;
}

Status DumpKey(RedisCall& call) {
  ORRERY_ASSIGN_OR_RETURN(const std::optional<RedisRecord> record, call.transaction.Find(call.Place(1)));
  if (!record) return call.ReplyNull();
  RdbWriter out;
  ORRERY_ASSIGN_OR_RETURN(const RdbVersion version, DumpValue(call, *record, out));
  if (out.size() > RespWriter::kBytesMax)
    return RedisError("ERR the key is too large for DUMP: copy it with `orrery redis-import`");
  out.Reply(version, call.reply);
  return Status::Ok();
}

constexpr RedisCommand kDumpCommands[] = {{"dump", 2, kRedisReads, DumpKey, 1, 1, 1}};

}  // namespace

std::span<const RedisCommand> RedisDumpCommands() {
  return kDumpCommands;
}

}  // namespace orrery
