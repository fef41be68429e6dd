#include "faults/state/read_cache_checks.h"

#include <optional>

#include "api/keys/keys.h"
#include "faults/state/component_checks.h"
#include "faults/trace/promise_ledger.h"
#include "runtime/base/probe.h"
#include "server/node/store_protocols.h"
#include "server/redis/cluster/cluster_transaction.h"
#include "sim/world.h"

namespace orrery::faults {
namespace {

/// 0 stands for an absent row.
uint64_t DigestOfCachedRow(const Bytes* value) {
  return value == nullptr ? 0 : Hash64(*value) | 1;
}

/// The expected row comes from the simulator's copy of all versions.
void CheckCachedRow(const Inspection& at, Timestamp snapshot, const Bytes& key, const std::optional<Bytes>& cached) {
  const VersionAudit& versions = at.ledger->versions_;
  const Bytes row_key = RowKey(KeyMode::kTransactional, Keyspace(), key);
  if (versions.IsExempt(row_key)) return;
  const Bytes* committed = nullptr;
  if (const auto history = versions.keys_.find(row_key); history != versions.keys_.end()) {
    const auto version = VersionAudit::ChangeAt(history->second, snapshot);
    if (version != history->second.versions.end() && version->second.record.kind == txn::CommitKind::kPut) {
      const txn::CommitRecord& record = version->second.record;
      committed = record.value ? &*record.value : versions.LongValue(row_key, record.start);
    }
  }
  const uint64_t kept = DigestOfCachedRow(cached ? &*cached : nullptr);
  // A reader may know that a lock's transaction has committed before the lock is replaced by its record.
  const txn::LockRecord* const lock = versions.UndecidedLock(row_key);
  if (lock != nullptr && lock->prewritten() && lock->start <= snapshot) return;
  ORRERY_PROBE(at.world.probes(), "faults.promise.redis_cached_row");
  at.rules.Derived("redis-cached-row", kept, DigestOfCachedRow(committed));
}

}  // namespace

void RedisCacheWatch::Look(const Inspection& at) {
  const std::optional<RedisService>& service = at.layers.protocols.redis_;
  if (!service || at.ledger == nullptr) return;
  const auto& open = dynamic_cast<const RedisOpenTransactions&>(*service->parts_.storage).open_transactions;
  std::set<std::pair<Timestamp, size_t>> present;
  at.rules.About(at.store);
  for (RedisClusterTransaction* each = open.front(); each != nullptr; each = open.Next(each)) {
    if (each->fetched_.empty()) continue;
    if (judged_.contains(*present.emplace(each->start(), each->fetched_bytes_).first)) continue;
    for (const auto& [key, row] : each->fetched_) CheckCachedRow(at, each->start(), key, row);
  }
  judged_ = std::move(present);
}

}  // namespace orrery::faults
