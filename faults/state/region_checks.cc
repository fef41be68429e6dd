// What a store keeps about all of its replicas and logs: raft/region/store/store.h, storage/committer.h,
// storage/raft_log/log_store.h.

#include <algorithm>

#include "faults/state/ascending_lookup.h"
#include "faults/state/component_checks.h"
#include "runtime/base/random.h"
#include "server/node/store_data.h"
#include "storage/store_directory.h"

namespace orrery::faults {
namespace {

bool HoldsRange(const Peer& peer) {
  return !peer.stopped() && !peer.installing() && peer.initialised() && peer.region_id() != kPdRegion;
}

/// Joins by region, not by key: borders may be kilobytes long and differ only at their ends.
void CheckRangeIndex(const Inspection& at, const Store& store) {
  struct Claim {
    RegionId region;
    ByteView begin;
    ByteView end;
  };
  std::vector<Claim> claims;
  claims.reserve(store.ranges_.by_begin_.size());
  for (const auto& [begin, range] : store.ranges_.by_begin_) claims.push_back({range.region, begin, range.end});
  std::ranges::sort(claims, {}, &Claim::region);
  AscendingLookup begins(store.ranges_.begins_);
  for (const auto& [id, peer] : store.peers()) {
    if (!HoldsRange(*peer)) continue;
    const Region& region = peer->region();
    const auto claim = std::ranges::lower_bound(claims, id, {}, &Claim::region);
    const Bytes* const begin = begins.Find(id);
    const bool is_listed = claim != claims.end() && claim->region == id && begin != nullptr && *begin == claim->begin;
    const bool covers = is_listed && claim->begin <= region.begin &&
                        (claim->end.empty() || (!region.end.empty() && region.end <= claim->end));
    at.rules.About(at.store, id);
    at.rules.Derived("in-range-index", covers ? 1 : 0, 1);
  }
}

/// `is_between_turns`: within a turn of the store's loop, its lists lag behind the replicas.
void CheckListed(const Inspection& at, const Store& store, const Peer& peer, bool is_between_turns) {
  const RegionId id = peer.region_id();
  if (peer.stopped() || peer.installing()) return;
  if (!is_between_turns || std::ranges::count(store.dirty_, id) > 0) return;
  at.rules.Derived("in-merging-list", store.merging_.count(id), peer.merge().role == MergeRole::kNone ? 0 : 1);
  if (peer.NeedsTick()) at.rules.Derived("in-ticking-list", store.ticking_.count(id), 1);
}

/// Work on the disk that was begun, before a restart or since, has a fiber that finishes it.
void CheckUnfinishedWork(const Inspection& at, const Store& store, size_t installing) {
  size_t clearing = 0;
  for (const auto& [region, tombstone] : store.tombstones()) clearing += tombstone.clearing ? 1 : 0;
  const size_t helpers = store.helpers_.fibers_.count();
  at.rules.Held("uncleared-replicas", clearing + store.removals_.leaving_.size(), helpers);
  at.rules.Held("installing-replicas", installing, helpers);
  size_t owned = 0;
  AscendingLookup logs(store.parts_.logs.groups_);
  for (const auto& [region, begin] : store.ranges_.begins_) {
    // A founder has its log and its range before its first batch is durable, and is a replica only then.
    owned += logs.Find(region) != nullptr || store.removals_.leaving_.contains(region) ? 1 : 0;
  }
  at.rules.HeldExactly("claimed-ranges", store.ranges_.by_begin_.size(), owned);
}

void CheckCommitter(const Inspection& at, const Committer& committer) {
  uint64_t bytes = 0;
  for (const auto* waiters : {&committer.sync_, &committer.buffered_}) {
    for (const auto& waiter : waiters->queue) bytes += waiter.bytes;
  }
  at.rules.HeldExactly("commit-queue-bytes", committer.queue_bytes_, bytes);
}

}  // namespace

void CheckRegions(const Inspection& at, bool rebuilds) {
  StoreData& data = at.layers.data;
  const Store& store = data.store();
  const bool is_between_turns = WaitsIn(store.loop_, "store loop");
  uint64_t ranges_hash = store.ranges_.by_begin_.size();
  uint64_t pending_bytes = 0;
  uint64_t log_bytes = 0;
  size_t installing = 0;
  size_t led = 0;
  for (const auto& [id, peer] : store.peers()) {
    at.rules.About(at.store, id);
    CheckListed(at, store, *peer, is_between_turns);
    if (HoldsRange(*peer)) ranges_hash = HashCombine(ranges_hash + id.value(), peer->region().epoch.version);
    for (const auto& waiting : peer->proposals_.waiting_) pending_bytes += waiting.command.size();
    log_bytes += peer->retention_.sizes_.bytes();
    installing += peer->installing() ? 1 : 0;
    led += peer->announced_ && id != kPdRegion ? 1 : 0;
    if (peer->announced_) at.rules.Derived("leadership-term", peer->applied_term_.value(), peer->term().value());
  }
  const bool has_changed = std::exchange(at.process.ranges_hash, ranges_hash) != ranges_hash;
  if (has_changed || rebuilds) CheckRangeIndex(at, store);
  at.rules.About(at.store);
  at.rules.HeldExactly("proposal-bytes", store.budgets_.pending_bytes.used(), pending_bytes);
  at.rules.HeldExactly("log-bytes", store.budgets_.log_bytes.used(), log_bytes);
  at.rules.Derived("raw-leaderships", data.raw().led_.size(), led);
  at.rules.Derived("txn-leaderships", data.transactional().led_.size(), led);
  CheckUnfinishedWork(at, store, installing);
  CheckCommitter(at, data.directory().committer());
}

void CheckLogCache(const Inspection& at) {
  const LogStore& logs = at.layers.data.directory().logs();
  uint64_t bytes = 0;
  for (const auto& [region, log] : logs.groups_) {
    const LogCache& cache = log->cache_;
    if (cache.empty()) continue;
    for (const LogCache::Slot& slot : cache.entries_) bytes += LogCache::Cost(slot);
    at.rules.About(at.store, region);
    at.rules.Derived("log-cache-end", cache.first().value() + cache.count() - 1, log->LastIndex().value());
  }
  at.rules.About(at.store);
  at.rules.Derived("log-cache-bytes", logs.cache_bytes(), bytes);
}

}  // namespace orrery::faults
