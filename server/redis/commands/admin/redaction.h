#pragma once

#include <span>
#include <string>

#include "server/redis/commands/command.h"

/// Redacts the words of a command for the audit log, MONITOR and SLOWLOG. Unknown commands, such as MIGRATE or a
/// misspelled AUTH, are shown nowhere. `words` need not fit the command's arity. Nothing here suspends.
namespace orrery {

inline constexpr ByteView kRedisRedacted = "(redacted)";

/// The word at `index`, or kRedisRedacted if it may be a password.
ByteView PublicRedisWord(const RedisCommand& command, std::span<const Bytes> words, size_t index);
/// One printable line for the audit log, as in "Redis config SET requirepass (redacted)". It also leaves out the code
/// of functions.
std::string DescribeRedisCall(const RedisCommand& command, std::span<const Bytes> words);

}  // namespace orrery
