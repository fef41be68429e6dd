#pragma once

#include <string_view>

#include "runtime/base/bytes.h"
#include "runtime/base/memory_account.h"
#include "runtime/base/status.h"

namespace orrery {

// Errors in Redis' words, which begin with their kind ("ERR"). Every kInvalidArgument of a command is one of them:
// RedisTransaction converts those of the storage.
Status RedisError(std::string_view words);
Status RedisWrongType();
Status RedisSyntaxError();
Status RedisNotAnInteger();
Status RedisNotAFloat();
Status RedisReplyTooLarge();
/// Sets `charge` to `bytes`. An error that names the limit if they exceed kRedisMemoryBytesMax or its account's room.
Status ChargeRedisMemory(MemoryAccount::Charge& charge, size_t bytes);
/// Whether it is the answer of one command among others, which go on.
bool IsRedisAnswer(const Status& status);
/// How a command's error is told.
Bytes RedisErrorWords(const Status& status);

}  // namespace orrery
