#pragma once

#include <span>

#include "server/redis/commands/command.h"

namespace orrery {

/// EVAL, EVALSHA, their read-only forms, and SCRIPT.
std::span<const RedisCommand> RedisScriptCommands();
/// FCALL, FCALL_RO and FUNCTION.
std::span<const RedisCommand> RedisFunctionCommands();

// What both have in common. They fail with Redis errors, and may suspend.
/// The number of keys in word 2.
Result<size_t> ParseScriptKeyCount(const RedisCall& call);
Result<Bytes> DigestOfScript(const Bytes& text);
/// SCRIPT KILL and FUNCTION KILL.
Status KillScripts(RedisCall& call);

}  // namespace orrery
