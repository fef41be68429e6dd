#include "faults/cluster/damage_ledger.h"

#include <fmt/core.h>

#include "faults/cluster/sim_cluster.h"
#include "runtime/base/probe.h"
#include "storage/damage_record.h"

namespace orrery::faults {
namespace {

constexpr Duration kDamageLookInterval = seconds(1);
/// With fewer, no store is ever dispensable.
constexpr uint32_t kRebuildingReplicasMin = 3;

}  // namespace

DamageLedger::DamageLedger(SimCluster& cluster)
    : cluster_(cluster),
      world_(cluster.world()),
      oracle_(cluster.oracle()),
      budget_(oracle_, cluster.shape().replicas()) {}

bool DamageLedger::MayDamage(StoreId store) const {
  if (cluster_.shape().placement) {
    std::set<StoreId> damaged = damaged_;
    damaged.insert(store);
    return budget_.Tolerates(damaged, absent_);
  }
  if (!cluster_.members().contains(store)) return true;
  if (damaged_.contains(store)) return true;
  return damaged_.size() < (cluster_.members().size() - 1) / 2 && cluster_.OperatorIdle();
}

bool DamageLedger::TryShrink(RegionId region) {
  if (!damaged_.empty()) return false;
  budget_.OnShrinkAsked(region);
  return true;
}

void DamageLedger::MarkDamaged(StoreId store) {
  ORRERY_ASSERT(cluster_.Holders().contains(store));
  damaged_.insert(store);
  rotten_.insert(store);
  rebuilding_.erase(store);
}

void DamageLedger::MarkRotten(StoreId store) {
  const bool is_trusted = !rotten_.contains(store) || rebuilding_.contains(store);
  MarkDamaged(store);
  const StoreOptions& options = cluster_.shape().options;
  const bool finds_and_rebuilds = options.rebuild_damaged && options.scrub_interval > Duration::zero();
  if (is_trusted && finds_and_rebuilds && cluster_.shape().placement &&
      cluster_.shape().replicas() >= kRebuildingReplicasMin && !cluster_.shape().mixed_releases) {
    rebuilding_.insert(store);
  }
}

void DamageLedger::MarkMustRefuse(StoreId store) {
  refusing_.insert(store);
  oracle_.ForbidToRun(store, true);
}

void DamageLedger::LoseDisk(StoreId store) {
  world_.Crash(NodeIdOf(store), sim::CrashKind::kPowerLoss);
  cluster_.WipeDisk(store);
  if (cluster_.shape().placement) {  // The placement driver repairs it.
    damaged_.insert(store);
    budget_.OnReplicasLost(store);
  } else if (cluster_.members().contains(store)) {
    damaged_.insert(store);
    cluster_.AskToReplace(store, store);
  }
  cluster_.machines().BootLater(store, SimCluster::kRestartAfterExit);
}

void DamageLedger::SwitchOff(StoreId store) {
  ORRERY_ASSERT(cluster_.shape().placement);
  world_.Crash(NodeIdOf(store), sim::CrashKind::kPowerLoss);
  absent_.insert(store);
  cluster_.machines().SwitchOffForGood(store);
  rotten_.erase(store);
  rebuilding_.erase(store);
  damaged_.insert(store);
  budget_.OnReplicasLost(store);
  oracle_.OnDiskLost(store);
}

void DamageLedger::ReplaceIfDamaged(StoreId store) {
  const sim::SimDisk& disk = world_.DiskOf(NodeIdOf(store));
  // Rot that no checksum covers may never be found.
  const bool is_evident = disk.HasRot(kEngineFolder) || disk.Peek(kDamageFile) || disk.Peek("quarantine.tmp/IDENT");
  if (rebuilding_.contains(store) && (is_evident || refusing_.contains(store))) {
    world_.Schedule(world_.Now() + kDamageLookInterval,
                    fmt::format("rebuilt/store{}/{}", store.value(), ++damage_looks_[store]),
                    [this, store] { ReplaceIfDamaged(store); });
    return;
  }
  const bool untrusted = cluster_.shape().placement
                             ? rotten_.contains(store)
                             : damaged_.contains(store) && !cluster_.machines().StartsAsNew(store);
  if (untrusted) LoseDisk(store);
}

void DamageLedger::OnDirectoryReplaced(StoreId store) {
  rotten_.erase(store);
  rebuilding_.erase(store);
  refusing_.erase(store);
  incarnations_.erase(store);
  unable_to_start_.erase(store);
  oracle_.OnDiskLost(store);
  oracle_.ForbidToRun(store, false);
}

void DamageLedger::OnDirectoryOpen(StoreId store) {
  const std::optional<StoreIdent> ident = cluster_.machines().IdentOn(StoreOf(world_.MachineOf(NodeIdOf(store))));
  ORRERY_ASSERT(ident.has_value());
  const Incarnation now = ident->incarnation;  // NOLINT(bugprone-unchecked-optional-access)
  const Incarnation before = std::exchange(incarnations_[store], now);
  if (!before.valid() || before == now || removed_.contains(store)) return;
  if (!rotten_.contains(store)) {
    return cluster_.Break("sound-store-kept",
                          fmt::format("store {} gave up its data, but none of it was damaged", store.value()), "");
  }
  ORRERY_PROBE(world_.probes(), "faults.store.rebuilds_itself");
  if (unable_to_start_.erase(store) == 0) OnLeavesForRepair(store, "gives up its data");
  cluster_.low_space().OnDataGivenUp(store, before);
  if (rebuilding_.erase(store) > 0) rotten_.erase(store);
  refusing_.erase(store);
  oracle_.OnDiskLost(store);
  oracle_.ForbidToRun(store, false);
  budget_.OnReplicasLost(store);
}

void DamageLedger::OnLeavesForRepair(StoreId store, std::string_view what) {
  // A lost disk, or a late copy of a request, may have ended the maintenance.
  if (!cluster_.maintenance().allowed().valid() || !cluster_.IsInMaintenance(cluster_.maintenance().allowed())) return;
  const std::string words = cluster_.maintenance().CheckLeaving(store, cluster_.Electorates());
  if (words.empty()) return;
  cluster_.Break("repair-keeps-majority", fmt::format("store {} {}, but {}", store.value(), what, words), "");
}

void DamageLedger::OnMemberReplaced(StoreId old_store, StoreId new_store) {
  damaged_.erase(old_store);
  ++replaced_;
  if (rotten_.contains(new_store)) {
    // Hit again since its disk was lost: what it holds cannot be trusted either, and the budget goes on counting it.
    damaged_.insert(new_store);
    world_.Schedule(world_.Now(), fmt::format("hit again/store{}/{}", new_store.value(), replaced_),
                    [this, new_store] { LoseDisk(new_store); });
  } else {
    damaged_.erase(new_store);
  }
  if (old_store == new_store) return;
  // Whoever left may come back one day, as a new store.
  world_.Schedule(world_.Now(), fmt::format("retire/store{}/{}", old_store.value(), ++retirements_[old_store]),
                  [this, old_store] { LoseDisk(old_store); });
}

void DamageLedger::LookAtRepairs() {
  std::erase_if(damaged_, [this](StoreId store) {
    if (rotten_.contains(store) || budget_.DataCountsOnLost(store)) return false;
    // Only an operator takes an absent store out of the driver's group; the budget goes on counting it there.
    if (!absent_.contains(store) && budget_.DriverCountsOnLost(store)) return false;
    ++replaced_;
    ORRERY_PROBE(world_.probes(), "faults.placement.repaired");
    return true;
  });
}

void DamageLedger::AfterEvent() {
  if (cluster_.shape().placement) LookAtRepairs();
  if (!rotten_.empty()) {
    const sim::ProbeSighting failed = world_.SightingOf("server.damage.cannot_start");
    if (std::exchange(failed_starts_, failed.count) != failed.count) unable_to_start_.insert(StoreOf(failed.where));
  }
}

}  // namespace orrery::faults
