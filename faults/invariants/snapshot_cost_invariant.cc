#include "faults/invariants/snapshot_cost_invariant.h"

#include <fmt/core.h>

#include <algorithm>

namespace orrery::faults {
namespace {

constexpr Duration kJudgedPatienceMin = seconds(5);
constexpr FaultKind kLosslessFaults[] = {FaultKind::kThinLink, FaultKind::kSplitRegion, FaultKind::kMoveReplica};

}  // namespace

SnapshotCostInvariant::SnapshotCostInvariant(SimCluster& cluster) : cluster_(cluster) {
  const ClusterShape& shape = cluster.shape();
  const RegionOptions& options = shape.options.region;
  // A small inbox drops chunks.
  is_excused_ = options.snapshot_patience < kJudgedPatienceMin || shape.options_seed != 0 ||
                options.inbox_bytes_max < RegionOptions().inbox_bytes_max || shape.mixed_releases;
}

void SnapshotCostInvariant::OnFault(const FaultEntry& fault) {
  is_excused_ = is_excused_ || std::ranges::count(kLosslessFaults, fault.kind) == 0;
}

/// Drills crash stores without announcing a fault.
uint64_t SnapshotCostInvariant::CountCrashes() const {
  const auto counts = cluster_.world().FaultCounts();
  const auto count = [&](sim::WorldFault fault) { return counts.at(std::string(sim::WorldFaultName(fault))); };
  return count(sim::WorldFault::kProcessKill) + count(sim::WorldFault::kPowerLoss);
}

void SnapshotCostInvariant::AfterEvent() {
  if (!earlier_crashes_) earlier_crashes_ = CountCrashes();
  const ClusterOracle::SnapshotCost& cost = cluster_.oracle().costliest_snapshot();
  if (is_excused_ || cluster_.healed() || cost.sent_bytes <= cost.chunk_bytes + cost.chunk_bytes / 10) return;
  // Parts on a new route overtake those on the old one, which looks like a loss.
  is_excused_ = cluster_.world().ProbeHits().contains("server.relay.chosen") || CountCrashes() != earlier_crashes_;
  if (is_excused_) return;
  cluster_.Break("snapshot-sent-once",
                 fmt::format("{} bytes were sent for a snapshot of region {} that has {}", cost.sent_bytes,
                             cost.region.value(), cost.chunk_bytes),
                 "");
}

}  // namespace orrery::faults
