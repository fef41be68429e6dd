#pragma once

#include <span>

#include "server/redis/commands/command.h"

/// Checks the permissions that a command needs, as far as its arguments show them. RedisTransaction checks the rows
/// that the command then touches. The functions require command.TakesWords(words.size()).
namespace orrery {

/// Ok or NOPERM. The user must be able to read or write each key among `words`, even one that the command would not
/// get to touch. May yield.
Status CheckRedisCommand(const Rights& rights, uint32_t database, const RedisCommand& command,
                         std::span<const Bytes> words);
/// Comes before any part of the reply is sent. kConflict: its user has lost rights since it began,
/// so it has to be run again, and checked anew. Does not suspend.
Status ConfirmRedisRights(const RedisCall& call);
/// Whether it is an administrative change, which the audit log records. Does not suspend.
bool IsRedisAdministrativeChange(const RedisCommand& command, std::span<const Bytes> words);
/// Whether the user may read all keys of `database`; without one, of all databases, and all channels. Does not suspend.
bool MayReadAllRedisData(const Rights& rights, std::optional<uint32_t> database);
/// AccessDenied unless the user has the rights of the user `default`: all keys and channels, and administration.
Status CheckOwnsRedisData(const Rights& rights);

}  // namespace orrery
