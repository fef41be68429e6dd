#pragma once

#include <optional>

#include "server/redis/cluster/forward_server.h"
#include "server/redis/session/executor.h"

/// Runs a transaction at the store that leads its keys. Both functions suspend.
namespace orrery {

/// Has the leader of `home` run the work. Nothing: it has had no effect there, and is to run here.
std::optional<RedisOutcome> ForwardRedisWork(RedisService& service, const RedisWork& work, const RedisHome& home,
                                             RedisRequester& requester, RespWriter& reply);

/// The other end, as RedisForwardServer::Handler.
std::optional<Bytes> RunForwardedRedisWork(RedisService& service, RedisForwardServer::Run& run, ByteView bytes);

}  // namespace orrery
