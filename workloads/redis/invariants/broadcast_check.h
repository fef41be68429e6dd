#pragma once

#include <span>

#include "api/protocol/resp/redis_visit.h"

namespace orrery {

/// Checks that published messages reach all subscribers in a cluster without faults. It subscribes to `channel` over
/// each of `subscribers`, and publishes a few times over each of `publishers`. Suspends. kCorruption: a subscriber got
/// nothing from some publisher. Other errors as of RedisVisit::Ask.
Status CheckBroadcast(std::span<RedisVisit> publishers, std::span<RedisVisit> subscribers, const Bytes& channel,
                      Deadline deadline);

}  // namespace orrery
