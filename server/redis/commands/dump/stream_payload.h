#pragma once

#include "server/redis/commands/command.h"
#include "server/redis/commands/dump/rdb.h"

/// A stream with its groups in a payload, behind its type. The key is word 1. Both functions suspend, and return Redis
/// errors and those of the transaction.
namespace orrery {

/// As RdbType::kStreamWithCounters. Requires: the key exists.
Status DumpRedisStream(RedisCall& call, RdbWriter& out);
/// Requires: the key does not exist, and `type` is one of a stream.
Status RestoreRedisStream(RedisCall& call, RdbType type, RdbReader& in);

}  // namespace orrery
