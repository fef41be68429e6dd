#pragma once

#include "api/access/access_denied.h"
#include "api/access/authority.h"
#include "server/redis/data/storage.h"

/// Access control in Redis' terms. Commands reach the stores with the rights of a store, so RedisTransaction checks
/// every row that a command touches. The Check functions return Ok or a NOPERM error. They may yield.
namespace orrery {

/// AccessDenied as a Redis error. Other statuses are unchanged.
Status AsRedisRefusal(const Status& status);

/// `row`: the place of a key's record, or one of its rows.
Status CheckRedisRow(const Rights& rights, ByteView row, Permissions wanted);
/// For reading. A range that leaves one key needs the whole database.
Status CheckRedisRange(const Rights& rights, const RedisRange& range);
/// That the user may read or write `key`.
Status CheckRedisKey(const Rights& rights, uint32_t database, const Bytes& key);

inline constexpr DataScope kRedisChannels{.kind = DataKind::kChannel};

}  // namespace orrery
