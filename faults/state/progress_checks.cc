// Marks that the manual promises to move on: the time, the users and roles, and the safe points.

#include <algorithm>

#include "faults/state/component_checks.h"
#include "runtime/base/probe.h"
#include "server/node/store_services.h"
#include "sim/world.h"

namespace orrery::faults {
namespace {

/// It trails the time by the retention, in steps of half of that, and stops at holds.
void CheckDriversSafePoint(const Inspection& at) {
  const std::optional<TxnDriver>& driver = at.layers.services.transactions_.driver_;
  const bool leads = driver && driver->parts_.leader.leads();
  // TiKV's clients get no safe point at first.
  if (!leads || (driver->parts_.tikv_clients && driver->State().gc_safe_point() == Timestamp())) {
    at.process.driver_safe_point_lag = {};
    return;
  }
  const uint64_t reached_ms = at.cluster.logged.ReachedMs();
  const auto retention_ms = static_cast<uint64_t>(driver->parts_.retention / milliseconds(1));
  uint64_t due_ms = reached_ms - std::min(reached_ms, retention_ms + retention_ms / 2);
  for (const auto& [name, hold] : driver->State().services()) {
    if (hold.expires_ms > reached_ms) due_ms = std::min(due_ms, PhysicalMs(hold.safe_point));
  }
  at.rules.Follows("pd-safe-point", PhysicalMs(driver->State().gc_safe_point()), due_ms, at.world.Now(),
                   at.process.driver_safe_point_lag);
}

void CheckRegionsSafePoints(const Inspection& at) {
  for (auto& [region, known] : at.process.leaderships) {
    const std::shared_ptr<const txn::Led> led = known.led.lock();
    if (led == nullptr || led->leadership == nullptr || !HoldsTransactions(led->leadership->region())) continue;
    at.rules.About(at.store, region);
    at.rules.Follows("safe-point", led->garbage->safe.value(), at.cluster.logged.safe_point, at.world.Now(),
                     known.safe_point);
  }
}

}  // namespace

void CheckProgress(const Inspection& at) {
  const ClusterHistory::Logged& logged = at.cluster.logged;
  StoreData& data = at.layers.data;
  // The placement driver answers only the stores that are registered.
  if (!logged.is_complete || logged.removed_stores.contains(at.store) || data.time().ms() == 0) return;
  ORRERY_PROBE(at.world.probes(), "faults.promise.progress");
  at.rules.About(at.store);
  at.rules.Follows("known-time", data.time().ms(), logged.ReachedMs(), at.world.Now(), at.process.known_time_lag);
  if (at.layers.services.policy_follower_.running()) {
    at.rules.Follows("policy-revision", at.process.policy_revision, logged.access_revision, at.world.Now(),
                     at.process.policy_lag);
  }
  CheckDriversSafePoint(at);
  CheckRegionsSafePoints(at);
}

}  // namespace orrery::faults
