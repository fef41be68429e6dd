#include "server/redis/commands/command.h"
#include "server/redis/commands/strings/hyperloglog.h"

// Strings that hold a HyperLogLog.

namespace orrery {
namespace {

/// The record of the key that is this word. An error unless it is absent or begins like a HyperLogLog.
Result<std::optional<RedisRecord>> FindSketch(RedisCall& call, size_t index) {
  ORRERY_ASSIGN_OR_RETURN(std::optional<RedisRecord> record, call.Find(index, RedisType::kString));
  if (record && !HyperLogLog::HasHeader(record->value)) {
    return RedisError("WRONGTYPE Key is not a valid HyperLogLog string value.");
  }
  return record;
}

/// Empty for an absent key.
Result<HyperLogLog> SketchOf(const std::optional<RedisRecord>& record) {
  if (!record) return HyperLogLog();
  YieldAfterWork(WorkOfBytes(HyperLogLog::kRegisters));
  std::optional<HyperLogLog> sketch = HyperLogLog::Decode(record->value);
  if (!sketch) return RedisError("INVALIDOBJ Corrupted HLL object detected");
  return *std::move(sketch);
}

/// The union of `first` and the keys from the second on.
Result<HyperLogLog> UnionOfSketches(RedisCall& call, const std::optional<RedisRecord>& first) {
  ORRERY_ASSIGN_OR_RETURN(HyperLogLog all, SketchOf(first));
  if (call.size() > 3) ORRERY_RETURN_IF_ERROR(call.transaction.Expect(call.Places(2)));
  for (size_t i = 2; i < call.size(); ++i) {
    ORRERY_ASSIGN_OR_RETURN(const std::optional<RedisRecord> record, FindSketch(call, i));
    if (!record) continue;
    ORRERY_ASSIGN_OR_RETURN(const HyperLogLog sketch, SketchOf(record));
    all.Merge(sketch);
  }
  return all;
}

/// Writes the first key, and keeps the expiry of `old`.
Status PutSketch(RedisCall& call, const std::optional<RedisRecord>& old, const HyperLogLog& sketch) {
  return call.PutString(call.Place(1), {.expires_ms = old ? old->expires_ms : 0, .value = sketch.Encode()});
}

Status PfAdd(RedisCall& call) {
  ORRERY_ASSIGN_OR_RETURN(const std::optional<RedisRecord> record, FindSketch(call, 1));
  bool changed = !record;
  ORRERY_ASSIGN_OR_RETURN(HyperLogLog sketch, SketchOf(call.size() > 2 ? record : std::nullopt));
  for (size_t i = 2; i < call.size(); ++i) {
    changed = sketch.Add(call[i]) || changed;
    YieldAfterWork(1);
  }
  if (changed) ORRERY_RETURN_IF_ERROR(PutSketch(call, record, sketch));
  return call.ReplyInteger(changed ? 1 : 0);
}

/// Uses a cached estimate but never stores one: a replicated write costs far more than the computation.
Status PfCount(RedisCall& call) {
  ORRERY_ASSIGN_OR_RETURN(const std::optional<RedisRecord> record, FindSketch(call, 1));
  std::optional<int64_t> estimate;
  if (record && call.size() == 2) estimate = HyperLogLog::CachedEstimate(record->value);
  if (!estimate) {
    ORRERY_ASSIGN_OR_RETURN(const HyperLogLog all, UnionOfSketches(call, record));
    estimate = all.Estimate();
  }
  return call.ReplyInteger(*estimate);
}

Status PfMerge(RedisCall& call) {
  ORRERY_ASSIGN_OR_RETURN(const std::optional<RedisRecord> record, FindSketch(call, 1));
  ORRERY_ASSIGN_OR_RETURN(const HyperLogLog all, UnionOfSketches(call, record));
  ORRERY_RETURN_IF_ERROR(PutSketch(call, record, all));
  return call.ReplyOk();
}

constexpr RedisCommand kHyperLogLogCommands[] = {
    {"pfadd", -2, kRedisWrites | kRedisRecords, PfAdd, 1, 1, 1},
    {"pfcount", -2, kRedisReads | kRedisRecords, PfCount, 1, -1, 1},
    {"pfmerge", -2, kRedisWrites | kRedisRecords, PfMerge, 1, -1, 1},
};

}  // namespace

std::span<const RedisCommand> RedisHyperLogLogCommands() {
  return kHyperLogLogCommands;
}

}  // namespace orrery
