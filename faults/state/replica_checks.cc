// What regions replicate beside their rows: raft/kv/data_machine.h and pd/state/pd_machine.h.

#include <algorithm>
#include <bit>
#include <utility>

#include "faults/state/component_checks.h"
#include "faults/trace/promise_ledger.h"
#include "pd/state/pd_machine.h"
#include "raft/kv/data_machine.h"
#include "raft/region/peer.h"
#include "runtime/base/probe.h"
#include "runtime/base/random.h"
#include "sim/world.h"

namespace orrery::faults {
namespace {

/// So many bytes are hashed for each entry, on average and at most.
constexpr size_t kDigestBytesPerEntry = 4096;

/// A key passes to another region only with a larger version.
StatePosition PositionOf(const Peer& peer) {
  return {.epoch = peer.region().epoch.version, .step = peer.applied().value()};
}

void CheckDigest(const Inspection& at, const Peer& peer) {
  uint64_t& stride = at.cluster.digest_strides[peer.region_id()];
  if (stride > 1 && peer.applied().value() % stride != 0) return;
  const Bytes state = peer.ReplicatedExtras();
  stride = std::bit_ceil(state.size() / kDigestBytesPerEntry + 1);
  at.rules.Recovered(peer.applied(), Hash64(state, 0));
}

/// The safe point passes no hold before that has expired. The terms are those of the replicated record, which the
/// workload `safe_points` compares with its requests and their acknowledgements.
void CheckHolds(const Inspection& at, const PdState& state) {
  if (!at.cluster.first_safe_point) at.cluster.first_safe_point = state.gc_safe_point();
  const uint64_t reached_ms = ClusterHistory::Logged{.timestamps_below_ms = state.timestamps_below_ms()}.ReachedMs();
  for (const auto& [name, hold] : state.services()) {
    if (hold.expires_ms <= reached_ms) continue;
    ORRERY_PROBE(at.world.probes(), "faults.promise.hold");
    at.rules.ClaimedAtMost("held-safe-point", state.gc_safe_point().value(),
                           std::max(hold.safe_point, *at.cluster.first_safe_point).value());
  }
}

void CheckDriverState(const Inspection& at, const Peer& peer) {
  const auto& machine = peer.machine_as<PdMachine>();
  const PdState& state = machine.state();
  const auto never_falls = [&](const char* item, uint64_t value) {
    at.rules.Monotonic(item, "", "", {PositionOf(peer), value}, at.cluster.watermarks[item]);
  };
  never_falls("pd-timestamp-limit", state.timestamps_below_ms());
  never_falls("pd-id-limit", state.ids_below());
  never_falls("pd-safe-point", state.gc_safe_point().value());
  never_falls("pd-cluster-version", state.version());
  never_falls("pd-access-revision", state.access().revision);
  never_falls("etcd-revision", static_cast<uint64_t>(machine.etcd().head().revision));
  never_falls("etcd-compacted", static_cast<uint64_t>(machine.etcd().head().compacted));
  CheckHolds(at, state);
  ClusterHistory::Logged& logged = at.cluster.logged;
  logged.version = std::max(logged.version, state.version());
  uint64_t removed = 0;
  for (const auto& [id, store] : state.stores()) {
    if (store.state != StoreState::kTombstone) continue;
    logged.removed_stores.insert(id);
    ++removed;
  }
  never_falls("pd-removed-stores", removed);
}

/// 0: the job has not reached the region.
uint64_t PhaseOf(const Fences* fences, uint64_t job) {
  if (fences == nullptr) return 0;
  if (const Fence* fence = fences->Find(job)) return static_cast<uint64_t>(fence->phase);
  return fences->HasFinished(job) ? static_cast<uint64_t>(FencePhase::kOpen) : 0;
}

/// Shows `value` for those keys of `range`, which has an end, that the replica holds.
void ShowWithin(const Inspection& at, const Peer& peer, const char* item, const KeySpan& range, uint64_t value,
                Watermarks& marks) {
  const Region& region = peer.region();
  const Bytes& end = region.end.empty() ? range.end : std::min(range.end, region.end);
  at.rules.Monotonic(item, std::max(range.begin, region.begin), end, {PositionOf(peer), value}, marks);
}

void CheckDeletedKeyspaces(const Inspection& at, const Peer& peer) {
  const Fences* const fences = peer.fences();
  if (fences != nullptr) {
    for (const uint32_t id : fences->deleted_keyspaces()) at.cluster.deleted_keyspaces.try_emplace(id);
  }
  for (auto& [id, marks] : at.cluster.deleted_keyspaces) {
    const bool is_closed = fences != nullptr && fences->deleted_keyspaces().contains(id);
    for (const KeyMode mode : {KeyMode::kRaw, KeyMode::kTransactional}) {
      ShowWithin(at, peer, "keyspace-fence", RowsOfKeyspace(mode, Keyspace{id}), is_closed ? 1 : 0, marks);
    }
  }
}

/// Up to when a feed cannot learn a key's history: it was erased by then, or lies behind the safe point.
void CheckErasures(const Inspection& at, const Peer& peer, const DataMachine& machine) {
  at.cluster.has_erased |= !machine.erased().ranges().empty();
  if (!at.cluster.has_erased) return;
  constexpr const char* kItem = "erased-point";
  Watermarks& marks = at.cluster.watermarks[kItem];
  const Timestamp safe = machine.garbage().safe;
  Bytes rest = peer.region().begin;
  for (const ErasedRange& range : machine.erased().ranges()) {
    if (!range.keys.begin.empty()) ShowWithin(at, peer, kItem, {rest, range.keys.begin}, safe.value(), marks);
    ShowWithin(at, peer, kItem, range.keys, std::max(safe, range.at).value(), marks);
    rest = std::max(rest, range.keys.end);
  }
  at.rules.Monotonic(kItem, rest, peer.region().end, {PositionOf(peer), safe.value()}, marks);
}

/// A region that has got keys by a split or a merge recognises repeats of the last writes to them. The ledger has
/// those from the logs.
void CheckRememberedWrites(const Inspection& at, const Peer& peer, const WriteMemory& memory) {
  const Region& region = peer.region();
  uint64_t& compared = at.cluster.compared_versions[region.id];
  if (at.ledger == nullptr || region.epoch.version <= compared) return;
  compared = region.epoch.version;
  const auto is_new = [&](const WriteId& id) {
    ORRERY_PROBE(at.world.probes(), "faults.promise.remembered_write");
    return memory.Judge(id) == WriteMemory::Verdict::kNew;
  };
  at.rules.ClaimedAtMost("forgotten-writes",
                         at.ledger->CountForgottenWrites(region.begin, region.end, compared, is_new), 0);
}

/// A backup confirms its pin if the leader's count has not changed, so no change of rows may go uncounted.
void CheckWriteCount(const Inspection& at, const Peer& peer, uint64_t row_writes) {
  if (at.ledger == nullptr || !peer.is_leader()) return;
  const ProcessHistory::WriteCount before =
      std::exchange(at.process.write_counts[peer.region_id()], {peer.term(), peer.applied(), row_writes});
  const LogIndex changed = at.ledger->LastRowChange(peer.region_id(), peer.term());
  if (before.term != peer.term() || changed <= before.applied || changed > peer.applied()) return;
  at.rules.ClaimedAtLeast("counted-writes", row_writes, before.row_writes + 1);
}

void CheckFences(const Inspection& at, const Peer& peer) {
  const Fences* const fences = peer.fences();
  if (fences != nullptr) {
    for (const Fence& fence : fences->jobs()) {
      if (!at.cluster.restore_jobs.contains(fence.job)) at.cluster.restore_jobs[fence.job].ranges = fence.ranges;
    }
    if (fences->finished_.size() >= Fences::kFinishedMax) return;  // It forgets the oldest jobs.
  }
  for (auto& [id, job] : at.cluster.restore_jobs) {
    for (const KeySpan& range : job.ranges) ShowWithin(at, peer, "fence-phase", range, PhaseOf(fences, id), job.phases);
  }
}

/// Each value is bounded by its own earlier values, and by the placement driver's log.
void CheckDataState(const Inspection& at, const Peer& peer) {
  const auto& machine = peer.machine_as<DataMachine>();
  const auto never_falls = [&](const char* item, uint64_t value) {
    at.rules.Monotonic(item, peer.region().begin, peer.region().end, {PositionOf(peer), value},
                       at.cluster.watermarks[item]);
  };
  const GarbagePoints& garbage = machine.garbage();
  never_falls("safe-point", garbage.safe.value());
  never_falls("removal-point", garbage.removed.value());
  never_falls("expiry-clock", machine.memory().clock_ms());
  never_falls("merge-version", machine.merged_at_version());
  CheckFences(at, peer);
  CheckDeletedKeyspaces(at, peer);
  CheckErasures(at, peer, machine);
  CheckRememberedWrites(at, peer, machine.memory());
  CheckWriteCount(at, peer, machine.row_writes());
  at.rules.ClaimedAtMost("removal-point", garbage.removed.value(), garbage.safe.value());
  const ClusterHistory::Logged& logged = at.cluster.logged;
  if (!logged.is_complete) return;
  at.rules.ClaimedAtMost("safe-point", garbage.safe.value(), logged.safe_point);
  CheckTimeReached(at, "expiry-clock", machine.memory().clock_ms());
}

}  // namespace

void CheckReplica(const Inspection& at, const Peer& peer) {
  // In these cases the machine is not that of the applied index.
  if (!peer.initialised() || !peer.settled() || peer.installing() || peer.stopped()) return;
  at.rules.About(at.store, peer.region_id());
  if (peer.region_id() == kPdRegion) {
    CheckDriverState(at, peer);
  } else {
    CheckDataState(at, peer);
  }
  CheckDigest(at, peer);
}

}  // namespace orrery::faults
