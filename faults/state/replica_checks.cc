// What regions replicate beside their rows: raft/kv/data_machine.h and pd/pd_machine.h.

#include <algorithm>
#include <bit>

#include "faults/state/component_checks.h"
#include "pd/pd_machine.h"
#include "raft/kv/data_machine.h"
#include "raft/region/peer.h"
#include "runtime/base/random.h"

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

void CheckDriverState(const Inspection& at, const Peer& peer) {
  const PdState& state = peer.machine_as<PdMachine>().state();
  const auto never_falls = [&](const char* item, uint64_t value) {
    at.rules.Monotonic(item, "", "", {PositionOf(peer), value}, at.cluster.watermarks[item]);
  };
  never_falls("pd-timestamp-limit", state.timestamps_below_ms());
  never_falls("pd-id-limit", state.ids_below());
  never_falls("pd-safe-point", state.gc_safe_point().value());
  never_falls("pd-cluster-version", state.version());
  never_falls("pd-access-revision", state.access().revision);
}

/// 0: the job has not reached the region.
uint64_t PhaseOf(const Fences* fences, uint64_t job) {
  if (fences == nullptr) return 0;
  if (const Fence* fence = fences->Find(job)) return static_cast<uint64_t>(fence->phase);
  return fences->HasFinished(job) ? static_cast<uint64_t>(FencePhase::kOpen) : 0;
}

void CheckFences(const Inspection& at, const Peer& peer) {
  const Fences* const fences = peer.fences();
  if (fences != nullptr) {
    for (const Fence& fence : fences->jobs()) {
      if (!at.cluster.restore_jobs.contains(fence.job)) at.cluster.restore_jobs[fence.job].ranges = fence.ranges;
    }
    if (fences->finished_.size() >= Fences::kFinishedMax) return;  // It forgets the oldest jobs.
  }
  const Region& region = peer.region();
  for (auto& [id, job] : at.cluster.restore_jobs) {
    for (const KeySpan& range : job.ranges) {
      const Bytes& end = region.end.empty() ? range.end : std::min(range.end, region.end);
      at.rules.Monotonic("fence-phase", std::max(range.begin, region.begin), end,
                         {PositionOf(peer), PhaseOf(fences, id)}, job.phases);
    }
  }
}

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
  at.rules.ClaimedAtMost("removal-point", garbage.removed.value(), garbage.safe.value());
  const ClusterHistory::Logged& logged = at.cluster.logged;
  if (!logged.is_complete) return;
  at.rules.ClaimedAtMost("safe-point", garbage.safe.value(), logged.safe_point);
  at.rules.ClaimedAtMost("expiry-clock", machine.memory().clock_ms(), logged.timestamps_below_ms);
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
