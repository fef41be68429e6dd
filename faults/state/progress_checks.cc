// Marks that the manual promises to move on: the time, the users and roles, the safe points, and the expiry of keys.

#include <algorithm>
#include <utility>

#include "api/keys/keys.h"
#include "faults/state/component_checks.h"
#include "faults/trace/promise_ledger.h"
#include "runtime/base/probe.h"
#include "server/node/store_services.h"
#include "server/redis/data/dead_rows.h"
#include "sim/world.h"
#include "txn/mvcc/version_key.h"

namespace orrery::faults {
namespace {

/// It trails the time by the retention, in steps of half of that, and stops at holds. The retention is the
/// configured one, and the holds are as in CheckHolds.
void CheckDriversSafePoint(const Inspection& at) {
  const std::optional<TxnDriver>& driver = at.layers.services.transactions_.driver_;
  const bool leads = driver && driver->parts_.leader.leads();
  // TiKV's clients get no safe point at first.
  if (!leads || (driver->parts_.tikv_clients && driver->State().gc_safe_point() == Timestamp())) {
    at.process.driver_safe_point_lag = {};
    return;
  }
  const uint64_t reached_ms = at.cluster.logged.ReachedMs();
  const auto retention_ms = static_cast<uint64_t>(at.layers.data.config().placement.versions_kept / milliseconds(1));
  uint64_t due_ms = reached_ms - std::min(reached_ms, retention_ms + retention_ms / 2);
  for (const auto& [name, hold] : driver->State().services()) {
    if (hold.expires_ms > reached_ms) due_ms = std::min(due_ms, PhysicalMs(hold.safe_point));
  }
  at.rules.Follows("pd-safe-point", PhysicalMs(driver->State().gc_safe_point()), due_ms, at.world.Now(),
                   at.process.driver_safe_point_lag);
}

/// The target is what the placement driver has logged.
void CheckRegionsSafePoints(const Inspection& at) {
  for (auto& [region, known] : at.process.leaderships) {
    const std::shared_ptr<const txn::Led> led = known.led.lock();
    if (led == nullptr || led->leadership == nullptr || !HoldsTransactions(led->leadership->region())) continue;
    at.rules.About(at.store, region);
    at.rules.Follows("safe-point", led->points().safe.value(), at.cluster.logged.AdoptableSafePoint().value(),
                     at.world.Now(), known.safe_point);
  }
}

/// A timer fires within the two seconds that the manual promises, whatever else cleanup has to do. Only other timers
/// may keep it waiting. It takes the store's word for the timer's time, which CheckExpiries does not.
void CheckTimers(const Inspection& at) {
  constexpr Duration kFiresWithin = seconds(2);
  for (const Cleaner& cleaner : at.layers.services.cleanup_.cleaners_) {
    if (!cleaner.timers_) continue;
    const uint64_t next_ms = cleaner.task_.due_.timers_.next_ms();
    const Duration paused = at.world.PausedWithinTurns(NodeIdOf(at.store));
    const bool was_paused = std::exchange(at.process.paused, paused) != paused;
    StateLag& lag = at.process.timer_lag;
    if (was_paused || cleaner.timers_->visits_.full() || lag.target != next_ms + 1) lag = {};
    if (next_ms > at.layers.data.time().ms()) continue;
    at.rules.Follows("next-timer", next_ms, next_ms + 1, at.world.Now(), lag, kFiresWithin);
  }
}

/// When the first Redis key or field expires that the logs still hold. It ignores the stores' notes and timers.
/// The Redis workload compares the times in the records with its commands.
uint64_t FirstExpiryMs(const VersionAudit& versions) {
  uint64_t first_ms = UINT64_MAX;
  const auto behind = versions.keys_.lower_bound(TxnRow(RedisDataSpan().end));
  for (auto each = versions.keys_.lower_bound(TxnRow(RedisDataSpan().begin)); each != behind; ++each) {
    const auto& [key, history] = *each;
    const auto newest = VersionAudit::ChangeAt(history, txn::kNewest);
    if (newest == history.versions.end() || history.lock || versions.IsExempt(key)) continue;
    const txn::CommitRecord& commit = newest->second.record;
    const Result<RowKeyParts> parts = ParseRowKey(key);
    if (commit.kind != txn::CommitKind::kPut || !parts.ok()) continue;
    const Bytes* const value = commit.value ? &*commit.value : versions.LongValue(key, commit.start);
    if (value == nullptr || RedisRecordPlace(parts->user_key) != parts->user_key) continue;
    const Result<RedisRecord> record = DecodeRedisRecord(RedisRecordHead(*value));
    if (!record.ok()) continue;
    const uint64_t key_ms = record->expires_ms == 0 ? UINT64_MAX : record->expires_ms;
    const uint64_t field_ms = record->expiring == 0 ? UINT64_MAX : NumberOf(record->first_field);
    first_ms = std::min(first_ms, std::max(std::min(key_ms, field_ms), PhysicalMs(newest->first)));
  }
  return first_ms;
}

void CheckExpiries(const Inspection& at) {
  const Duration now = at.world.Now();
  if (at.ledger == nullptr || now < at.cluster.next_look_at_expiries) return;
  at.cluster.next_look_at_expiries = now + seconds(5);
  at.rules.Follows("first-expiry", FirstExpiryMs(at.ledger->versions_), at.cluster.logged.ReachedMs(), now,
                   at.cluster.expiry_lag);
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
  CheckTimers(at);
  CheckExpiries(at);
  CheckDriversSafePoint(at);
  CheckRegionsSafePoints(at);
  CheckReportsFollow(at);
}

}  // namespace orrery::faults
