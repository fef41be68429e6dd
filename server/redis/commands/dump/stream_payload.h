#pragma once

#include "server/redis/commands/command.h"
#include "server/redis/commands/dump/rdb.h"

/// Writes and reads a stream and its groups in a DUMP payload, after the type byte. The key is word 1 of the command.
/// Both functions suspend, and return Redis errors and those of the transaction.
namespace orrery {

/// As RdbType::kStreamWithCounters. Requires: the key exists.
Status DumpRedisStream(RedisCall& call, RdbWriter& out);
/// Requires: the key does not exist, and `type` is one of a stream.
Status RestoreRedisStream(RedisCall& call, RdbType type, RdbReader& in);

}  // namespace orrery
