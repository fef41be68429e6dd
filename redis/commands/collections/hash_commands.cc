#include <cmath>

#include "redis/commands/arguments.h"
#include "redis/commands/collections/collection.h"

// Hashes: a row for each field.

namespace orrery {
namespace {

using Hash = RedisCollection;

/// Of the field that is word 2.
Result<std::optional<Bytes>> Value(RedisCall& call) {
  ORRERY_ASSIGN_OR_RETURN(const std::optional<Hash> hash, Hash::Find(call, 1, RedisType::kHash));
  return hash ? hash->Get(call[2]) : Result(std::optional<Bytes>());
}

/// HSET and HMSET.
Status Set(RedisCall& call) {
  if (call.size() % 2 != 0) {
    return RedisWrongCount(call.command);
  }
  ORRERY_ASSIGN_OR_RETURN(Hash hash, Hash::FindOrMake(call, 1, RedisType::kHash));
  uint64_t added = 0;
  for (size_t first = 2; first < call.size();) {
    const std::vector<Bytes> fields = call.Batch(first, 2);
    ORRERY_ASSIGN_OR_RETURN(auto present, hash.GetMany(fields));
    for (size_t i = 0; i < fields.size(); ++i) {
      if (present.try_emplace(fields[i]).second) ++added;
      ORRERY_RETURN_IF_ERROR(hash.Put(fields[i], call[first + 2 * i + 1]));
    }
    first += 2 * fields.size();
  }
  ORRERY_RETURN_IF_ERROR(hash.SaveAdded(hash.size() + added, added));
  call.command.name == "hset" ? call.reply.Integer(static_cast<int64_t>(added)) : call.reply.Ok();
  return Status::Ok();
}

Status SetIfNew(RedisCall& call) {
  ORRERY_ASSIGN_OR_RETURN(Hash hash, Hash::FindOrMake(call, 1, RedisType::kHash));
  ORRERY_ASSIGN_OR_RETURN(const std::optional<Bytes> old, hash.Get(call[2]));
  call.reply.Integer(old ? 0 : 1);
  if (old) return Status::Ok();
  ORRERY_RETURN_IF_ERROR(hash.Put(call[2], call[3]));
  return hash.SaveAdded(hash.size() + 1, 1);
}

Status Get(RedisCall& call) {
  ORRERY_ASSIGN_OR_RETURN(const std::optional<Bytes> value, Value(call));
  value ? call.reply.Bulk(*value) : call.reply.Null();
  return Status::Ok();
}

Status GetMany(RedisCall& call) {
  ORRERY_ASSIGN_OR_RETURN(const std::optional<Hash> hash, Hash::Find(call, 1, RedisType::kHash));
  call.reply.Array(call.size() - 2);
  for (size_t first = 2; first < call.size() && !call.reply.full();) {
    const std::vector<Bytes> fields = call.Batch(first);
    first += fields.size();
    std::map<Bytes, Bytes> found;
    if (hash) {
      ORRERY_ASSIGN_OR_RETURN(found, hash->GetMany(fields));
    }
    for (const Bytes& field : fields) {
      const auto value = found.find(field);
      value == found.end() ? call.reply.Null() : call.reply.Bulk(value->second);
    }
  }
  return Status::Ok();
}

Status GetAll(RedisCall& call) {
  return TellCollection(call, RedisType::kHash, &RespWriter::Map, [&call](const Bytes& field, const Bytes& value) {
    call.reply.Bulk(field);
    call.reply.Bulk(value);
  });
}

Status Fields(RedisCall& call) {
  return TellCollection(call, RedisType::kHash, &RespWriter::Array,
                        [&call](const Bytes& field, const Bytes&) { call.reply.Bulk(field); });
}

Status Values(RedisCall& call) {
  return TellCollection(call, RedisType::kHash, &RespWriter::Array,
                        [&call](const Bytes&, const Bytes& value) { call.reply.Bulk(value); });
}

Status Delete(RedisCall& call) {
  return RemoveMembers(call, RedisType::kHash);
}

Status Count(RedisCall& call) {
  return TellSize(call, RedisType::kHash);
}

/// HEXISTS and HSTRLEN.
Status Measure(RedisCall& call) {
  ORRERY_ASSIGN_OR_RETURN(const std::optional<Bytes> value, Value(call));
  const size_t measure = !value ? 0 : call.command.name == "hexists" ? 1 : value->size();
  call.reply.Integer(static_cast<int64_t>(measure));
  return Status::Ok();
}

/// Puts a new number in a field's place.
Status Replace(Hash& hash, const Bytes& field, bool was_there, Bytes value) {
  ORRERY_RETURN_IF_ERROR(hash.Put(field, std::move(value)));
  return was_there ? hash.Save(hash.size()) : hash.SaveAdded(hash.size() + 1, 1);
}

Status IncrementBy(RedisCall& call) {
  const std::optional<int64_t> change = ParseInteger(call[3]);
  if (!change) return RedisNotAnInteger();
  ORRERY_ASSIGN_OR_RETURN(Hash hash, Hash::FindOrMake(call, 1, RedisType::kHash));
  ORRERY_ASSIGN_OR_RETURN(const std::optional<Bytes> old, hash.Get(call[2]));
  const std::optional<int64_t> number = ParseInteger(old.value_or("0"));
  if (!number) return RedisError("ERR hash value is not an integer");
  int64_t sum = 0;
  if (__builtin_add_overflow(*number, *change, &sum)) {
    return RedisError("ERR increment or decrement would overflow");
  }
  call.reply.Integer(sum);
  return Replace(hash, call[2], old.has_value(), std::to_string(sum));
}

Status IncrementByFloat(RedisCall& call) {
  const std::optional<double> change = ParseDouble(call[3]);
  if (!change) return RedisNotAFloat();
  if (std::isinf(*change)) return RedisError("ERR value is NaN or Infinity");
  ORRERY_ASSIGN_OR_RETURN(Hash hash, Hash::FindOrMake(call, 1, RedisType::kHash));
  ORRERY_ASSIGN_OR_RETURN(const std::optional<Bytes> old, hash.Get(call[2]));
  if (old && !ParseDouble(*old)) return RedisError("ERR hash value is not a float");
  ORRERY_ASSIGN_OR_RETURN(const Bytes sum, AddDecimals(old.value_or("0"), call[3]));
  call.reply.Bulk(sum);
  return Replace(hash, call[2], old.has_value(), sum);
}

Status Scan(RedisCall& call) {
  return ScanCollection(call, RedisType::kHash, 2, [&call](const Bytes& field, const Bytes& value) {
    call.reply.Bulk(field);
    call.reply.Bulk(value);
  });
}

constexpr RedisCommand kCommands[] = {
    {"hdel", -3, kRedisWrites | kRedisRecords | kRedisMembers, Delete, 1, 1, 1},
    {"hexists", 3, kRedisReads | kRedisRecords | kRedisMembers, Measure, 1, 1, 1},
    {"hget", 3, kRedisReads | kRedisRecords | kRedisMembers, Get, 1, 1, 1},
    {"hgetall", 2, kRedisReads, GetAll, 1, 1, 1},
    {"hincrby", 4, kRedisWrites | kRedisRecords | kRedisFieldPairs, IncrementBy, 1, 1, 1},
    {"hincrbyfloat", 4, kRedisWrites | kRedisRecords | kRedisFieldPairs, IncrementByFloat, 1, 1, 1},
    {"hkeys", 2, kRedisReads, Fields, 1, 1, 1},
    {"hlen", 2, kRedisReads | kRedisRecords, Count, 1, 1, 1},
    {"hmget", -3, kRedisReads | kRedisRecords | kRedisMembers, GetMany, 1, 1, 1},
    {"hmset", -4, kRedisWrites | kRedisRecords | kRedisFieldPairs, Set, 1, 1, 1},
    {"hscan", -3, kRedisReads, Scan, 1, 1, 1},
    {"hset", -4, kRedisWrites | kRedisRecords | kRedisFieldPairs, Set, 1, 1, 1},
    {"hsetnx", 4, kRedisWrites | kRedisRecords | kRedisFieldPairs, SetIfNew, 1, 1, 1},
    {"hstrlen", 3, kRedisReads | kRedisRecords | kRedisMembers, Measure, 1, 1, 1},
    {"hvals", 2, kRedisReads, Values, 1, 1, 1},
};

}  // namespace

std::span<const RedisCommand> RedisHashCommands() {
  return kCommands;
}

}  // namespace orrery
