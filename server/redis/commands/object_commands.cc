#include <algorithm>

#include "server/redis/commands/arguments.h"
#include "server/redis/commands/subcommands.h"
#include "server/redis/data/field_expiries.h"
#include "server/redis/data/member_rows.h"

// How a key is stored: MEMORY USAGE and OBJECT. Word 2 is the key.

namespace orrery {
namespace {

/// The bytes of the rows of one kind, as the first `samples` tell for all. 0: it reads them all.
Result<__uint128_t> MeasureRows(RedisCall& call, RedisRecord& record, char kind, int64_t samples) {
  constexpr int64_t kSamplesMax = 1024;
  const Bytes place = call.Place(2);
  ORRERY_ASSIGN_OR_RETURN(auto expired, RedisFieldExpiries(call.transaction, place, record).Passed());
  RedisRange range = RowsOf(place, record, kind);
  const size_t wanted = samples > 0 ? static_cast<size_t>(std::min(samples, kSamplesMax)) : UINT32_MAX;
  range.limit = static_cast<uint32_t>(std::min<size_t>(wanted + expired.size(), UINT32_MAX));
  ORRERY_ASSIGN_OR_RETURN(std::vector<KeyValue> rows, call.transaction.Scan(range));
  const TrashOnExit free_rows(call.trash(), rows, expired);
  __uint128_t bytes = 0;
  size_t sampled = 0;
  for (size_t i = 0; i < rows.size() && sampled < wanted; ++i) {
    KeyValue& row = rows[i];
    const size_t size = (record.end != 0 ? range.begin.size() + sizeof(uint64_t) : row.key.size()) + row.value.size();
    YieldAfterWork();
    if (!expired.empty()) ORRERY_RETURN_IF_ERROR(ExpandRow(row));
    if (!expired.empty() && expired.contains(row.key.substr(range.begin.size()))) continue;
    bytes += size;
    ++sampled;
  }
  return sampled == 0 ? 0 : bytes * (record.count - expired.size()) / sampled;
}

/// MEMORY USAGE: what a key takes as it is stored, once.
Status MeasureKey(RedisCall& call) {
  const bool samples_given = call.size() == 5 && IsWord(call[3], "SAMPLES");
  if (!IsWord(call[1], "USAGE") || (call.size() != 3 && !samples_given)) return RedisBadSubcommand(call);
  const std::optional<int64_t> samples = samples_given ? ParseInteger(call[4]) : 5;
  if (!samples || *samples < 0) return RedisNotAnInteger();
  ORRERY_ASSIGN_OR_RETURN(std::optional<RedisRecord> record, call.transaction.Find(call.Place(2)));
  if (!record) return call.ReplyNull();
  // Pages, indexes, fractions and expiries of fields do not count, so that equal values measure the same.
  RedisRecord plain = *record;
  plain.page_bytes = plain.end = plain.expiring = 0;
  __uint128_t bytes = call.Place(2).size() + EncodeRedisRecord(plain).size() + record->length;
  for (const char kind : {kRedisRow, kRedisScore}) {
    if (record->type == RedisType::kString || (record->type == RedisType::kHash && kind == kRedisScore)) break;
    ORRERY_ASSIGN_OR_RETURN(const __uint128_t of_rows, MeasureRows(call, *record, kind, *samples));
    bytes += of_rows;
  }
  return call.ReplyInteger(static_cast<int64_t>(std::min<__uint128_t>(bytes, INT64_MAX)));
}

/// Of the general encoding that Redis has for the type. Only those of strings differ by their value.
Result<std::string_view> EncodingOf(RedisCall& call, const RedisRecord& record) {
  constexpr size_t kEmbeddedBytesMax = 44;
  using Name = std::string_view;
  switch (record.type) {
    case RedisType::kHash:
    case RedisType::kSet: return Name("hashtable");
    case RedisType::kSortedSet: return Name("skiplist");
    case RedisType::kList: return Name("quicklist");
    case RedisType::kStream: return Name("stream");
    case RedisType::kString: break;
  }
  if (std::max<uint64_t>(record.length, record.value.size()) > kEmbeddedBytesMax) return Name("raw");
  ORRERY_ASSIGN_OR_RETURN(const std::optional<RedisRecord> whole, call.Find(2, RedisType::kString));
  return Name(whole && ParseInteger(whole->value) ? "int" : "embstr");
}

Status DescribeObject(RedisCall& call) {
  ORRERY_ASSIGN_OR_RETURN(const std::optional<RedisRecord> record, call.transaction.Find(call.Place(2)));
  if (!record) return call.ReplyNull();
  if (IsWord(call[1], "ENCODING")) {
    ORRERY_ASSIGN_OR_RETURN(const std::string_view encoding, EncodingOf(call, *record));
    return call.ReplyBulk(encoding);
  }
  if (IsWord(call[1], "IDLETIME")) {
    ORRERY_ASSIGN_OR_RETURN(const uint64_t now_ms, call.transaction.NowMs());
    return call.ReplyInteger((now_ms - std::min(now_ms, PhysicalMs(Timestamp(record->changed)))) / 1000);
  }
  if (IsWord(call[1], "REFCOUNT")) return call.ReplyInteger(1);
  return RedisError("ERR An LFU maxmemory policy is not selected, access frequency not tracked.");
}

constexpr RedisSubcommand kObjectSubcommands[] = {
    {"ENCODING", 3, DescribeObject, "key", "Returns Redis' name for the general encoding of the key's type."},
    {"FREQ", 3, DescribeObject, "key", "Fails: accesses are not counted."},
    {"IDLETIME", 3, DescribeObject, "key", "Returns the seconds since the key was last written."},
    {"REFCOUNT", 3, DescribeObject, "key", "Returns 1."},
};

Status RunObject(RedisCall& call) {
  return RunRedisSubcommand(call, kObjectSubcommands);
}

constexpr RedisCommand kObjectCommands[] = {
    {"memory", -2, kRedisReads, MeasureKey, 2, 2, 1},
    {"object", -2, kRedisReads, RunObject, 2, 2, 1},
};

}  // namespace

std::span<const RedisCommand> RedisObjectCommands() {
  return kObjectCommands;
}

}  // namespace orrery
