#pragma once

#include <span>

#include "api/protocol/resp/redis_visit.h"

namespace orrery {

/// Checks that pushes wake blocked clients in a cluster without faults. It blocks each of `waiters` on a list, sorted
/// set or stream of its own under `prefix`, and pushes there over the next of `pushers`, which is connected to another
/// store. Suspends. kTimeout: a waiter was not served before it would have polled; that may be chance, but not every
/// time. kCorruption: it got something else. Other errors as of RedisVisit::Ask. Requires: as many pushers as waiters,
/// and a prefix that was not used before.
Status CheckWakeups(Runtime& runtime, std::span<RedisVisit> pushers, std::span<RedisVisit> waiters, const Bytes& prefix,
                    Deadline deadline);

}  // namespace orrery
