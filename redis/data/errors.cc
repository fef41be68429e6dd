#include "redis/data/errors.h"

#include "protocol/resp/resp_writer.h"
#include "redis/data/redis_transaction.h"

namespace orrery {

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

Status RedisReplyTooLarge() {
  return RedisError("ERR the reply would exceed " + std::to_string(RespWriter::kBytesMax >> 20) +
                    " MiB: request less data");
}

Status ChargeRedisMemory(MemoryAccount::Charge& charge, size_t bytes) {
  if (bytes > kRedisMemoryBytesMax) {
    return RedisError("ERR the command would need more than " + std::to_string(kRedisMemoryBytesMax >> 20) +
                      " MiB of memory: split it into smaller commands");
  }
  if (charge.Set(bytes)) return Status::Ok();
  return RedisError("OOM The command had no effect: with it, this store's commands would hold more than " +
                    std::to_string(charge.account()->limit_bytes() >> 20) + " MiB, a quarter of limits.memory_bytes");
}

bool IsRedisAnswer(const Status& status) {
  return status.code() == StatusCode::kInvalidArgument || status.code() == StatusCode::kTooLarge;
}

Bytes RedisErrorWords(const Status& status) {
  const std::string words(status.message());
  switch (status.code()) {
    case StatusCode::kInvalidArgument: return words;
    case StatusCode::kUnknownOutcome: return "UNKNOWN The command may or may not take effect: " + words;
    case StatusCode::kNoSpace: return "OOM The command had no effect: " + words;
    case StatusCode::kBusy:
    case StatusCode::kUnavailable:
    case StatusCode::kTimeout:
    case StatusCode::kConflict: return "TRYAGAIN The command had no effect: " + words;
    default: return "ERR " + status.ToString();
  }
}

}  // namespace orrery
