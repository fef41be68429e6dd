#pragma once

#include <memory>
#include <vector>

#include "runtime/base/ids.h"
#include "server/redis/data/storage.h"

namespace orrery {

class PdClient;
class RedisLocalLeaders;
class RpcClient;
struct Runtime;

/// The transactions of a cluster. They read and commit through `leaders` where those can, and otherwise as a client of
/// the stores. `stores` know where keys are. `leaders` may be null. It and the references outlive the storage, which
/// outlives its transactions.
std::unique_ptr<RedisStorage> NewClusterRedisStorage(Runtime& runtime, RpcClient& rpc, PdClient& pd,
                                                     std::vector<StoreId> stores, RedisLocalLeaders* leaders = nullptr);

}  // namespace orrery
