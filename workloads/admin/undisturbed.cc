#include "workloads/admin/undisturbed.h"

#include "runtime/clock.h"
#include "runtime/runtime.h"
#include "workloads/admin/cluster_observer.h"

namespace orrery {

Undisturbed::Undisturbed(const WorkloadClient& client)
    : client_(client), began_(client.runtime.clock.Now()), disturbances_(Disturbances()) {}

uint64_t Undisturbed::Disturbances() const {
  const ClusterObserver& cluster = *client_.observer;
  return cluster.Restarts() + cluster.Elections() + cluster.Duplicates() + cluster.Injections("error.") +
         cluster.Injections("timeout.") + cluster.Injections("redis.commit_late");
}

bool Undisturbed::holds() const {
  const Duration span = client_.runtime.clock.Now() - began_;
  const ClusterObserver& cluster = *client_.observer;
  return cluster.LongestCalm(span) >= span && !cluster.WasMemoryShort() && Disturbances() == disturbances_;
}

}  // namespace orrery
