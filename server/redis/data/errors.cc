#include "server/redis/data/errors.h"

#include "api/protocol/resp/resp_writer.h"
#include "server/redis/data/redis_transaction.h"

namespace orrery {
namespace {

constexpr char kRedisNoRoom[] = "OOM The command had no effect: ";

}  // namespace

Status RedisError(std::string_view words) {
  return Status(StatusCode::kInvalidArgument, std::string(words));
}

Status RedisWrongType() {
  return RedisError("WRONGTYPE Operation against a key holding the wrong kind of value");
}

Status RedisSyntaxError() {
  return RedisError("ERR syntax error");
}

Status RedisNotAnInteger() {
  return RedisError("ERR value is not an integer or out of range");
}

Status RedisNotAFloat() {
  return RedisError("ERR value is not a valid float");
}

Status RedisMemoryError(const Status& charged) {
  return charged.ok() ? charged : RedisError(kRedisNoRoom + std::string(charged.message()));
}

bool IsRedisMemoryError(const Status& status) {
  return status.code() == StatusCode::kInvalidArgument && status.message().starts_with(kRedisNoRoom);
}

Status RedisReplyTooLarge(const RespWriter& reply) {
  if (reply.lacks_memory())
    return RedisMemoryError({StatusCode::kBusy, "its reply does not fit in limits.memory_bytes"});
  return RedisError("ERR the reply would exceed " + std::to_string(RespWriter::kBytesMax >> 20) +
                    " MiB: request less data");
}

Status WriteRedisReply(RespWriter& reply, MemoryAccount* memory, FunctionRef<Status()> write) {
  reply.Watch(memory);
  Status status = write();
  if (reply.lacks_memory() || (status.ok() && reply.full())) status = RedisReplyTooLarge(reply);
  reply.Watch(nullptr);
  return status;
}

Status ChargeRedisMemory(MemoryAccount::Charge& charge, size_t bytes) {
  if (bytes > kRedisMemoryBytesMax) {
    return RedisError("ERR the command would need more than " + std::to_string(kRedisMemoryBytesMax >> 20) +
                      " MiB of memory: split it into smaller commands");
  }
  return RedisMemoryError(charge.Set(bytes));
}

bool IsRedisAnswer(const Status& status) {
  return status.code() == StatusCode::kInvalidArgument || status.code() == StatusCode::kTooLarge;
}

Bytes RedisErrorWords(const Status& status) {
  const std::string words(status.message());
  switch (status.code()) {
    case StatusCode::kInvalidArgument: return words;
    case StatusCode::kUnknownOutcome: return "UNKNOWN The command may or may not take effect: " + words;
    case StatusCode::kNoSpace: return kRedisNoRoom + words;
    case StatusCode::kBusy:
    case StatusCode::kUnavailable:
    case StatusCode::kTimeout:
    case StatusCode::kConflict: return "TRYAGAIN The command had no effect: " + words;
    default: return "ERR " + status.ToString();
  }
}

}  // namespace orrery
