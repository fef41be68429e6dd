#pragma once

#include <algorithm>
#include <cstdint>

#include "client/transaction.h"
#include "client/txn/lock_life.h"
#include "runtime/clock.h"
#include "runtime/runtime.h"
#include "workloads/admin/cluster_observer.h"
#include "workloads/workload.h"

namespace orrery {

/// Computes how old a transaction of the C++ client must be before others may treat its locks as expired. Nothing here
/// suspends.
class LockLifetime {
 public:
  /// Call it right after the transaction has begun. `client` outlives it.
  LockLifetime(const WorkloadClient& client, const TransactionOptions& options)
      : client_(client),
        options_(options),
        began_(client.runtime.clock.Now()),
        elections_(client.observer == nullptr ? 0 : client.observer->Elections()) {}

  /// Call it right before the commit.
  Duration LeastTtl(Timestamp start) const {
    const Duration age = client_.runtime.clock.Now() - began_;
    const Duration life = options_.lock_life;
    // It has no locks yet, and each gets its life on top of the age.
    if (!options_.pessimistic) return age + LockLifeAtCommit(life);
    const ClusterObserver* cluster = client_.observer;
    if (cluster == nullptr) return life;
    // A heartbeat is due after each third of the life. Splits and merges may delay one for longer than a short life.
    const bool were_heartbeats_owed = life >= seconds(1) && age > life * 2 / 3 && cluster->Elections() == elections_ &&
                                      cluster->LongestCalm(age) >= age &&
                                      cluster->Injections("client.txn.beat_lost") == 0;
    return std::max({life, cluster->RenewedLockTtl(start.value()), were_heartbeats_owed ? age + life / 3 : life});
  }

 private:
  const WorkloadClient& client_;
  TransactionOptions options_;
  Instant began_;
  uint64_t elections_;
};

}  // namespace orrery
