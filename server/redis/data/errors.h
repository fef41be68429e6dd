#pragma once

#include <string_view>

#include "runtime/base/bytes.h"
#include "runtime/base/function_ref.h"
#include "runtime/base/memory_account.h"
#include "runtime/base/status.h"

namespace orrery {

class RespWriter;

/// Errors with Redis' messages, which begin with their kind, such as "ERR". Every kInvalidArgument of a command is one
/// of them: RedisTransaction converts those of the storage.
Status RedisError(std::string_view words);
Status RedisWrongType();
Status RedisSyntaxError();
Status RedisNotAnInteger();
Status RedisNotAFloat();
/// Requires: reply.full().
Status RedisReplyTooLarge(const RespWriter& reply);
/// Calls `write`, and returns its error, or that for a reply which has become too large. `memory` may be null.
Status WriteRedisReply(RespWriter& reply, MemoryAccount* memory, FunctionRef<Status()> write);
/// `charged` is an answer of the memory account.
Status RedisMemoryError(const Status& charged);
/// Such an error ends a whole script or MULTI: it does not depend on their commands alone.
bool IsRedisMemoryError(const Status& status);
/// Sets `charge` to `bytes`. An error that names the limit if they exceed kRedisMemoryBytesMax or its account's room.
Status ChargeRedisMemory(MemoryAccount::Charge& charge, size_t bytes);
/// Whether it is the answer of one command among others, which go on.
bool IsRedisAnswer(const Status& status);
/// How a command's error is told.
Bytes RedisErrorWords(const Status& status);

}  // namespace orrery
