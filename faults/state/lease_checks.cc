#include "faults/state/lease_checks.h"

#include <algorithm>

#include "faults/state/component_checks.h"
#include "pd/service/etcd_leader.h"
#include "pd/state/pd_machine.h"
#include "runtime/base/probe.h"
#include "server/node/store_data.h"
#include "sim/world.h"

namespace orrery::faults {
namespace {

uint64_t NanosUntil(Instant from, Instant to) {
  return to <= from ? 0 : static_cast<uint64_t>((to - from).count());
}

}  // namespace

/// The bounds come from the simulator's clock and the replicated TTL, which the etcd workload compares with its grants.
void EtcdLeaseWatch::Look(const Inspection& at) {
  const EtcdLeader& leader = at.layers.data.etcd_leader();
  if (leader.leads() && !WaitsIn(leader.loop_, "etcd requests")) return;
  const NodeId node = NodeIdOf(at.store);
  const Instant now = at.world.ClockOf(node).value();
  const Instant looked = std::exchange(looked_, now);
  if (!leader.leads()) return judged_.clear();
  const EtcdLessor& lessor = leader.lessor_.value();
  const std::map<int64_t, int64_t>& leases = leader.machine_of_().etcd().leases();
  at.rules.About(at.store, kPdRegion);
  at.rules.Derived("etcd-lease-deadlines", lessor.deadlines_.size(), leases.size());
  at.rules.Derived("etcd-lease-queue", lessor.by_deadline_.size(), leases.size());
  if (lessor.deadlines_ == judged_) return;
  // A store that was paused within its turn has already seen the time at which that ends, on a clock that may be fast.
  const Instant latest = now + 2 * std::max(at.world.LoopBusyUntil(node) - at.world.Now(), Duration::zero());
  for (const auto& [lease, deadline] : lessor.deadlines_) {
    const auto before = judged_.find(lease);
    if (before != judged_.end() && before->second == deadline) continue;
    at.rules.Derived("etcd-lease-deadlines", 1, leases.count(lease));
    at.rules.Derived("etcd-lease-queue", lessor.by_deadline_.count({deadline, lease}), 1);
    if (!leases.contains(lease)) continue;
    ORRERY_PROBE(at.world.probes(), "faults.promise.etcd_lease");
    const uint64_t ttl = NanosUntil(Instant(), Instant() + seconds(leases.at(lease)));
    at.rules.ClaimedAtMost("etcd-lease-end", NanosUntil(latest, deadline), ttl);
    if (looked != Instant::Min()) at.rules.ClaimedAtLeast("etcd-lease-end", NanosUntil(looked, deadline), ttl);
  }
  judged_ = lessor.deadlines_;
}

void CheckEtcdAttachments(const Inspection& at) {
  const Peer* const peer = at.layers.data.store().Find(kPdRegion);
  if (peer == nullptr || peer->machine_ == nullptr) return;
  const EtcdState& state = peer->machine_as<PdMachine>().etcd();
  uint64_t leased = 0;
  uint64_t attached = 0;
  uint64_t orphans = 0;
  for (const auto& [key, positions] : state.history().index()) {
    const EtcdVersion& newest = state.history().log().at(positions.back());
    if (newest.is_deletion() || newest.lease == 0) continue;
    ++leased;
    attached += state.attachments().count({newest.lease, key});
    orphans += state.leases().contains(newest.lease) ? 0 : 1;
  }
  at.rules.About(at.store, kPdRegion);
  at.rules.Derived("etcd-attached-keys", attached, leased);
  at.rules.Derived("etcd-attached-keys", state.attachments().size(), leased);
  at.rules.Held("etcd-keys-of-ended-leases", orphans, 0);
}

}  // namespace orrery::faults
