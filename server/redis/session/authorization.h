#pragma once

#include <memory>
#include <span>
#include <string_view>

#include "server/redis/session/work.h"

/// Authorises and audits Redis commands. `client` names the connection in the audit log.
namespace orrery {

/// What the command is restricted to; null: nothing. NOPERM for its user or as CheckRedisCommand; kUnavailable. May
/// yield.
Result<std::shared_ptr<const Rights>> AuthorizeRedisOrder(const RedisShared& shared, const RedisOrder& order,
                                                          const RedisChoices& choices);
/// Runs the command within its user's rights. kConflict: the user lost some meanwhile, so it has to run again.
/// Suspends.
Status RunAuthorizedRedisOrder(const RedisOrder& order, RedisCall& call, std::string_view client);

// These do nothing while access control is off, and do not suspend.
void AuditRedisChange(const RedisShared& shared, const RedisOrder& order, const Principal& principal,
                      std::string_view client);
void AuditRedisRefusal(const RedisShared& shared, const RedisCommand& command, std::span<const Bytes> words,
                       const Status& why, std::string_view client);

}  // namespace orrery
