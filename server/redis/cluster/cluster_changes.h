#pragma once

#include <memory>

#include "server/redis/data/storage.h"

namespace orrery {

class PdClient;
class RegionCaller;
class RpcClient;

/// Follows the commits after `from` to all Redis databases. The references outlive it. Does not suspend.
std::unique_ptr<RedisChanges> NewClusterRedisChanges(RegionCaller& regions, RpcClient& rpc, PdClient& pd,
                                                     Timestamp from);

}  // namespace orrery
