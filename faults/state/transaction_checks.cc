// What the transactional commands of a store share: txn/leaders.h and server/store/txn/.

#include <algorithm>

#include "faults/state/ascending_lookup.h"
#include "faults/state/component_checks.h"
#include "faults/trace/promise_ledger.h"
#include "runtime/base/probe.h"
#include "server/node/store_protocols.h"
#include "server/node/store_services.h"
#include "sim/world.h"

namespace orrery::faults {
namespace {

/// A leader may choose commit timestamps only above all reads that its predecessors can have answered. False while the
/// leadership lasts and does not rely on that yet. The bound is the driver's next timestamp when it began.
bool CheckEarlierReads(const Inspection& at, RegionId region, const ProcessHistory::Leadership& known) {
  const std::shared_ptr<const txn::Led> led = known.led.lock();
  if (led == nullptr || led->leadership == nullptr) return true;
  if (!led->knows_reads) return false;
  const Timestamp largest = at.layers.data.transactional().lock_table_.largest_read();
  at.rules.About(at.store, region);
  at.rules.ClaimedAtLeast("largest-read", largest.value(), known.next_timestamp);
  at.rules.ClaimedAtLeast("newest-version", led->newest_version.value(), known.next_timestamp);
  return true;
}

/// In the very event in which a leadership begins to rely on them: the next read would hide a mistake.
void CheckLearnedReads(const Inspection& at) {
  std::erase_if(at.process.learning,
                [&at](RegionId region) { return CheckEarlierReads(at, region, at.process.leaderships.at(region)); });
  at.rules.About(at.store);
  const Task& learner = at.layers.services.transactions_.learning_reads_;
  if (at.layers.services.pd() == nullptr || at.process.learning.empty()) return;
  const bool learns = learner.running() && !WaitsIn(learner, "new leaderships");
  at.rules.Held("unlearned-leaderships", at.process.learning.size(), learns ? 1 : 0);
}

/// What the store's answers have promised about timestamps. The ledger has the bounds from requests and answers, and
/// IssuedBelow from the placement driver.
void CheckTimestamps(const Inspection& at, const txn::Leaders& leaders) {
  const uint64_t largest = leaders.lock_table_.largest_read().value();
  at.rules.Monotonic("largest-read", largest, at.process.largest_read);
  if (at.ledger != nullptr) at.rules.ClaimedAtLeast("noted-read", largest, at.ledger->NewestReadOf(at.store).value());
  if (!at.cluster.logged.is_complete) return;
  const auto is_visible = [&](const char* item, Timestamp commit) {
    at.rules.ClaimedAtMost(item, commit.value(), IssuedBelow(at, commit.value()));
  };
  if (leaders.newest_timestamp_ != Timestamp()) is_visible("visible-commit", leaders.newest_timestamp_.Next());
  if (at.ledger != nullptr) is_visible("acknowledged-commit", at.ledger->newest_commit());
}

/// Judges the parts of `marks` that have risen since they were `judged`, by the locks and safe points in the ledger.
void CheckMarks(const Inspection& at, const char* item, const KeyRangeMap<Timestamp>& marks,
                KeyRangeMap<Timestamp>& judged) {
  if (marks.ranges_ == judged.ranges_) return;
  for (auto range = marks.ranges_.begin(); range != marks.ranges_.end(); ++range) {
    const auto& [begin, mark] = *range;
    const ByteView end = std::next(range) == marks.ranges_.end() ? ByteView() : ByteView(std::next(range)->first);
    if (mark <= judged.Least(begin, end)) continue;
    ORRERY_PROBE(at.world.probes(), "faults.promise.resolved_mark");
    at.rules.ClaimedAtMost(item, mark.value(), at.ledger->OnResolved(begin, end, mark).value());
  }
  judged = marks;
}

/// A region that is reported as resolved up to a timestamp refuses locks from before it.
void CheckResolved(const Inspection& at, const txn::Leaders& leaders, const GarbageCollector& collector) {
  AscendingLookup leaderships(leaders.led_);
  for (const auto& [region, progress] : collector.progress_) {
    const auto* const led = leaderships.Find(region);
    if (led == nullptr) continue;
    at.rules.About(at.store, region);
    at.rules.ClaimedAtMost("resolved-point", progress.resolved.value(), (*led)->points().safe.value());
    at.cluster.resolved = std::max(at.cluster.resolved, progress.resolved);
  }
}

void NoteAdopted(const Inspection& at, const txn::Led& led) {
  const Region& region = led.leadership->region();
  if (at.ledger != nullptr) at.ledger->OnSafePoint(region.begin, region.end, led.adopted);
}

/// A store adopts only a safe point that the placement driver has logged, and does so for all regions that it leads.
void CheckAdopted(const Inspection& at, const txn::Leaders& leaders) {
  if (std::exchange(at.process.adopted, leaders.safe_point()) == leaders.safe_point()) return;
  if (at.cluster.logged.is_complete) {
    at.rules.ClaimedAtMost("adopted-safe-point", leaders.safe_point().value(),
                           at.cluster.logged.AdoptableSafePoint().value());
  }
  for (const auto& [region, led] : leaders.led_) NoteAdopted(at, *led);
}

/// A leader that accepts locks refuses those that earlier leaders of its keys may have ruled out without a log entry.
void CheckLearnedSafePoint(const Inspection& at, RegionId region, const ProcessHistory::Leadership& known) {
  const std::shared_ptr<const txn::Led> led = known.led.lock();
  if (led == nullptr || led->leadership == nullptr || !led->knows_safe_point()) return;
  at.rules.About(at.store, region);
  at.rules.ClaimedAtLeast("learned-safe-point", led->points().safe.value(), known.resolved.value());
}

}  // namespace

size_t CountTransactionalWork(const Inspection& at) {
  const std::optional<StoreLeaders>& redis = at.layers.protocols.redis_leaders_;
  return at.layers.services.transactions().requests_.count() + (redis ? redis->commits_.count() + redis->reads_ : 0);
}

void NoteLeadership(const Inspection& at, RegionId region) {
  const auto& all = at.layers.data.transactional().led_;
  const auto led = all.find(region);
  if (led == all.end()) return;
  ProcessHistory::Leadership& known = at.process.leaderships[region];
  const bool is_new = known.led.owner_before(led->second) || led->second.owner_before(known.led);
  if (is_new) {
    known = {.led = led->second, .next_timestamp = at.cluster.next_timestamp_before};
    if (std::ranges::count(at.process.learning, region) == 0) at.process.learning.push_back(region);
  }
  const uint64_t version = led->second->leadership->region().epoch.version;
  if (std::exchange(known.version, version) == version && !is_new) return;
  known.resolved = at.cluster.resolved_before;
  NoteAdopted(at, *led->second);
  CheckLearnedSafePoint(at, region, known);
}

void CheckTransactions(const Inspection& at) {
  const txn::Leaders& leaders = at.layers.data.transactional();
  const TxnService& service = at.layers.services.transactions();
  const std::optional<GarbageCollector>& collector = at.layers.services.transactions_.garbage_;
  const size_t requests = CountTransactionalWork(at);
  const bool collects = collector && !WaitsIn(collector->loop_, "next round");
  at.rules.About(at.store);
  // The request that drops a keyspace latches and locks one key, so that feeds wait for it.
  const size_t fence_requests = at.layers.services.backups_.region_requests_.count();
  const auto of_others = [fence_requests](size_t keys) { return keys - std::min(keys, fence_requests); };
  at.rules.Held("latches", of_others(leaders.latches_.keys()), requests + (collects ? 1 : 0));
  at.rules.Held("memory-locks", of_others(leaders.lock_table_.least_commits_.size()), requests);
  at.rules.Held("lock-waiters", leaders.lock_waits_.size(), requests);
  at.rules.Held("deadlock-edges", service.deadlocks_.here_.size(), requests);
  size_t queued = 0;
  for (const auto& [key, queue] : leaders.lock_waits_.keys_) queued += queue.size();
  at.rules.Derived("lock-waiter-count", leaders.lock_waits_.size(), queued);
  CheckAdopted(at, leaders);
  CheckTimestamps(at, leaders);
  CheckLearnedReads(at);
}

void CheckLeaderships(const Inspection& at) {
  std::erase_if(at.process.leaderships, [](const auto& entry) { return entry.second.led.expired(); });
  for (const auto& [region, known] : at.process.leaderships) {
    CheckEarlierReads(at, region, known);
    CheckLearnedSafePoint(at, region, known);
  }
}

/// A store resolves its regions, the placement driver collects the stores' marks, and their minimum allows removal.
void CheckResolvedMarks(const Inspection& at) {
  const Transactions& transactions = at.layers.services.transactions_;
  if (!transactions.garbage_) return;
  CheckResolved(at, at.layers.data.transactional(), *transactions.garbage_);
  if (at.ledger == nullptr) return;
  at.rules.About(at.store);
  CheckMarks(at, "store-resolved", transactions.garbage_->resolved_, at.process.store_resolved);
  if (!transactions.driver_) return;
  CheckMarks(at, "pd-resolved", transactions.driver_->resolved_.by_key(), at.process.driver_resolved);
  const Bytes first = RowKey(KeyMode::kTransactional, Keyspace(), "");
  at.rules.Derived("pd-least-resolved", transactions.driver_->resolved_.Least().value(),
                   transactions.driver_->resolved_.by_key().Least(first, "").value());
  const Timestamp removable = transactions.driver_->removable_;
  if (std::exchange(at.process.removable, removable) >= removable) return;
  at.rules.ClaimedAtMost("pd-removable", removable.value(), at.ledger->OnResolved(first, "", removable).value());
}

}  // namespace orrery::faults
