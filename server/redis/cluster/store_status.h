#pragma once

#include <cstdint>
#include <string_view>

#include "runtime/base/bytes.h"
#include "runtime/base/ids.h"
#include "runtime/base/status.h"
#include "server/redis/cluster/slot_map.h"

/// The status with which a store describes its Redis service to the other stores. Nothing here suspends.
namespace orrery {

struct RedisStoreState;

/// `up` and `precedence` are as in RedisStore. The result begins with RedisQuery::kStatus.
Bytes EncodeRedisStatus(const RedisStoreState& shared, bool up, uint64_t precedence);
/// `node_address` is the address at which stores reach `from`, as for RedisStore::At. Fails with kCorruption.
Result<RedisStore> DecodeRedisStatus(ByteView status, NodeId from, std::string_view node_address);

}  // namespace orrery
