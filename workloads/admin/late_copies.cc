#include "workloads/admin/late_copies.h"

#include "runtime/clock.h"
#include "runtime/runtime.h"
#include "workloads/admin/cluster_observer.h"
#include "workloads/admin/undisturbed.h"

namespace orrery {
namespace {

/// Without a fault or an injection, no client gives an attempt up so soon.
constexpr Duration kSingleAttemptWithin = milliseconds(100);

}  // namespace

uint64_t LateCopies::CopiesSoFar(const WorkloadClient& client) {
  const ClusterObserver& cluster = *client.observer;
  return cluster.Duplicates() + cluster.Injections("client.txn.sent_twice") +
         cluster.Injections("client.txn.old_request");
}

void LateCopies::OnSending(const WorkloadClient& client) {
  ++open_;
  sent_ = client.runtime.clock.Now();
  cut_attempts_ = CutAttempts(client);
}

void LateCopies::OnAnswered(const WorkloadClient& client) {
  ORRERY_ASSERT(open_ > 0);
  if (CutAttempts(client) != cut_attempts_) return;
  const bool is_prompt = client.runtime.clock.Now() - sent_ <= kSingleAttemptWithin;
  if (is_prompt && client.observer->LongestCalm(kSingleAttemptWithin) >= kSingleAttemptWithin) --open_;
}

}  // namespace orrery
