#include <cmath>

#include "server/redis/commands/arguments.h"
#include "server/redis/commands/collections/hash.h"

// Hashes: a row for each field.

namespace orrery {
namespace {

using HashField = RedisHash::Field;

/// Of the field that is word 2.
Result<std::optional<Bytes>> Value(RedisCall& call) {
  ORRERY_ASSIGN_OR_RETURN(RedisHash hash, RedisHash::Find(call));
  ORRERY_ASSIGN_OR_RETURN(HashField field, hash.Lookup(call[2]));
  return std::move(field.value);
}

/// HSET and HMSET.
Status Set(RedisCall& call) {
  if (call.size() % 2 != 0) return RedisWrongCount(call.command);
  ORRERY_ASSIGN_OR_RETURN(RedisHash hash, RedisHash::FindOrMake(call));
  int64_t added = 0;
  for (size_t first = 2; first < call.size();) {
    const std::vector<Bytes> names = call.Batch(first, 2);
    ORRERY_ASSIGN_OR_RETURN(auto fields, hash.Lookup(names));
    for (size_t i = 0; i < names.size(); ++i) {
      HashField& field = fields[names[i]];
      if (!field.value) ++added;
      ORRERY_RETURN_IF_ERROR(hash.Set(names[i], field, call[first + 2 * i + 1]));
    }
    first += 2 * names.size();
  }
  call.command.name == "hset" ? call.reply.Integer(added) : call.reply.Ok();
  return hash.Save();
}

Status SetIfNew(RedisCall& call) {
  ORRERY_ASSIGN_OR_RETURN(RedisHash hash, RedisHash::FindOrMake(call));
  ORRERY_ASSIGN_OR_RETURN(HashField field, hash.Lookup(call[2]));
  call.reply.Integer(field.value ? 0 : 1);
  if (!field.value) ORRERY_RETURN_IF_ERROR(hash.Set(call[2], field, call[3]));
  return hash.Save();
}

Status Get(RedisCall& call) {
  ORRERY_ASSIGN_OR_RETURN(const std::optional<Bytes> value, Value(call));
  return value ? call.ReplyBulk(*value) : call.ReplyNull();
}

Status GetMany(RedisCall& call) {
  ORRERY_ASSIGN_OR_RETURN(RedisHash hash, RedisHash::Find(call));
  call.reply.Array(call.size() - 2);
  return hash.ForEachNamed(2, [&call](const Bytes&, HashField& field) {
    return field.value ? call.ReplyBulk(*field.value) : call.ReplyNull();
  });
}

Status Delete(RedisCall& call) {
  ORRERY_ASSIGN_OR_RETURN(RedisHash hash, RedisHash::Find(call));
  int64_t removed = 0;
  ORRERY_RETURN_IF_ERROR(hash.ForEachNamed(2, [&](const Bytes& name, HashField& field) {
    if (!field.value) return Status::Ok();
    ++removed;
    return hash.Erase(name, field);
  }));
  call.reply.Integer(removed);
  return hash.Save();
}

/// HEXISTS and HSTRLEN.
Status Measure(RedisCall& call) {
  ORRERY_ASSIGN_OR_RETURN(const std::optional<Bytes> value, Value(call));
  const size_t measure = !value ? 0 : call.command.name == "hexists" ? 1 : value->size();
  return call.ReplyInteger(measure);
}

/// Puts a new number in a field's place. It keeps its expiry.
Status Replace(RedisHash& hash, const Bytes& name, HashField& field, Bytes value) {
  ORRERY_RETURN_IF_ERROR(hash.Set(name, field, std::move(value), field.value ? field.expires_ms : 0));
  return hash.Save();
}

Status IncrementBy(RedisCall& call) {
  ORRERY_ASSIGN_OR_RETURN(const int64_t change, RequireInteger(call[3]));
  ORRERY_ASSIGN_OR_RETURN(RedisHash hash, RedisHash::FindOrMake(call));
  ORRERY_ASSIGN_OR_RETURN(HashField field, hash.Lookup(call[2]));
  const std::optional<Bytes>& old = field.value;
  const std::optional<int64_t> number = ParseInteger(old.value_or("0"));
  if (!number) return RedisError("ERR hash value is not an integer");
  ORRERY_ASSIGN_OR_RETURN(const int64_t sum, AddIntegers(*number, change));
  call.reply.Integer(sum);
  return Replace(hash, call[2], field, std::to_string(sum));
}

Status IncrementByFloat(RedisCall& call) {
  const std::optional<double> change = ParseDouble(call[3]);
  if (!change) return RedisNotAFloat();
  if (std::isinf(*change)) return RedisError("ERR value is NaN or Infinity");
  ORRERY_ASSIGN_OR_RETURN(RedisHash hash, RedisHash::FindOrMake(call));
  ORRERY_ASSIGN_OR_RETURN(HashField field, hash.Lookup(call[2]));
  const std::optional<Bytes>& old = field.value;
  if (old && !ParseDouble(*old)) return RedisError("ERR hash value is not a float");
  ORRERY_ASSIGN_OR_RETURN(const Bytes sum, AddDecimals(old.value_or("0"), call[3]));
  call.reply.Bulk(sum);
  return Replace(hash, call[2], field, sum);
}

constexpr RedisCommand kCommands[] = {
    {"hdel", -3, kRedisWrites | kRedisRecords | kRedisMembers, Delete, 1, 1, 1},
    {"hexists", 3, kRedisReads | kRedisRecords | kRedisMembers, Measure, 1, 1, 1},
    {"hget", 3, kRedisReads | kRedisRecords | kRedisMembers, Get, 1, 1, 1},
    {"hgetall", 2, kRedisReads, TellCollection, 1, 1, 1},
    {"hincrby", 4, kRedisWrites | kRedisRecords | kRedisFieldPairs, IncrementBy, 1, 1, 1},
    {"hincrbyfloat", 4, kRedisWrites | kRedisRecords | kRedisFieldPairs, IncrementByFloat, 1, 1, 1},
    {"hkeys", 2, kRedisReads, TellCollection, 1, 1, 1},
    {"hlen", 2, kRedisReads | kRedisRecords, TellSize, 1, 1, 1},
    {"hmget", -3, kRedisReads | kRedisRecords | kRedisMembers, GetMany, 1, 1, 1},
    {"hmset", -4, kRedisWrites | kRedisRecords | kRedisFieldPairs, Set, 1, 1, 1},
    {"hscan", -3, kRedisReads, ScanCollection, 1, 1, 1},
    {"hset", -4, kRedisWrites | kRedisRecords | kRedisFieldPairs, Set, 1, 1, 1},
    {"hsetnx", 4, kRedisWrites | kRedisRecords | kRedisFieldPairs, SetIfNew, 1, 1, 1},
    {"hstrlen", 3, kRedisReads | kRedisRecords | kRedisMembers, Measure, 1, 1, 1},
    {"hvals", 2, kRedisReads, TellCollection, 1, 1, 1},
};

}  // namespace

std::span<const RedisCommand> RedisHashCommands() {
  return kCommands;
}

}  // namespace orrery
