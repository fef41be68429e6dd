#include "workloads/admin/undisturbed.h"

#include "runtime/clock.h"
#include "runtime/runtime.h"
#include "workloads/admin/cluster_observer.h"

namespace orrery {

uint64_t CutAttempts(const WorkloadClient& client) {
  return client.observer->Injections("timeout.") + client.observer->Injections("error.");
}

Undisturbed::Undisturbed(const WorkloadClient& client)
    : client_(client), began_(client.runtime.clock.Now()), disturbances_(Disturbances()) {}

uint64_t Undisturbed::Disturbances() const {
  const ClusterObserver& cluster = *client_.observer;
  return cluster.Restarts() + cluster.Elections() + cluster.Duplicates() + CutAttempts(client_) +
         cluster.Injections("redis.commit_late");
}

bool Undisturbed::holds() const {
  const Duration span = client_.runtime.clock.Now() - began_;
  const ClusterObserver& cluster = *client_.observer;
  return cluster.LongestCalm(span) >= span && !cluster.WasMemoryShort() && Disturbances() == disturbances_;
}

}  // namespace orrery
