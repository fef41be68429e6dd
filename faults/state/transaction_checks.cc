// What the transactional commands of a store share: txn/leaders.h and server/store/txn/.

#include <algorithm>

#include "faults/state/ascending_lookup.h"
#include "faults/state/component_checks.h"
#include "server/node/store_protocols.h"
#include "server/node/store_services.h"

namespace orrery::faults {
namespace {

/// A leader may choose commit timestamps only above all reads that its predecessors can have answered.
void CheckLargestRead(const Inspection& at, const txn::Leaders& leaders) {
  const uint64_t largest = leaders.lock_table_.largest_read().value();
  at.rules.Monotonic("largest-read", largest, at.process.largest_read);
  AscendingLookup leaderships(at.process.leaderships);
  for (const auto& [region, led] : leaders.led_) {
    ProcessHistory::Leadership& known = leaderships.FindOrAdd(region);
    const bool is_new = known.led.owner_before(led) || led.owner_before(known.led);
    if (is_new) known = {.led = led, .next_timestamp = at.cluster.next_timestamp_before};
    if (!led->knows_reads) continue;
    at.rules.About(at.store, region);
    at.rules.ClaimedAtLeast("largest-read", largest, known.next_timestamp);
    at.rules.ClaimedAtLeast("newest-version", led->newest_version.value(), known.next_timestamp);
  }
}

/// A region that is reported as resolved up to a timestamp refuses locks from before it.
void CheckResolved(const Inspection& at, const txn::Leaders& leaders, const GarbageCollector& collector) {
  AscendingLookup leaderships(leaders.led_);
  for (const auto& [region, progress] : collector.progress_) {
    const auto* const led = leaderships.Find(region);
    if (led == nullptr) continue;
    at.rules.About(at.store, region);
    at.rules.ClaimedAtMost("resolved-point", progress.resolved.value(), (*led)->garbage->safe.value());
  }
}

}  // namespace

size_t CountTransactionalWork(const Inspection& at) {
  const std::optional<StoreLeaders>& redis = at.layers.protocols.redis_leaders_;
  return at.layers.services.transactions().requests_.count() + (redis ? redis->commits_.count() + redis->reads_ : 0);
}

void CheckTransactions(const Inspection& at) {
  const txn::Leaders& leaders = at.layers.data.transactional();
  const TxnService& service = at.layers.services.transactions();
  const std::optional<GarbageCollector>& collector = at.layers.services.transactions_.garbage_;
  const size_t requests = CountTransactionalWork(at);
  const bool collects = collector && !WaitsIn(collector->loop_, "next round");
  at.rules.About(at.store);
  at.rules.Held("latches", leaders.latches_.keys(), requests + (collects ? 1 : 0));
  at.rules.Held("memory-locks", leaders.lock_table_.least_commits_.size(), requests);
  at.rules.Held("lock-waiters", leaders.lock_waits_.size(), requests);
  at.rules.Held("deadlock-edges", service.deadlocks_.here_.size(), requests);
  size_t queued = 0;
  for (const auto& [key, queue] : leaders.lock_waits_.keys_) queued += queue.size();
  at.rules.Derived("lock-waiter-count", leaders.lock_waits_.size(), queued);
  CheckLargestRead(at, leaders);
  if (collector) CheckResolved(at, leaders, *collector);
}

}  // namespace orrery::faults
