#include <fmt/core.h>

#include "faults/cluster/sim_cluster.h"
#include "runtime/base/probe.h"
#include "server/store/store_fitness.h"
#include "sim/machine_keys.h"
#include "storage/damage_record.h"

// Stores with damaged files: which of them must rebuild themselves, and which the operator replaces.

namespace orrery::faults {
namespace {

constexpr Duration kDamageLookInterval = seconds(1);
/// With fewer, no store is ever dispensable.
constexpr uint32_t kRebuildingReplicasMin = 3;

}  // namespace

void SimCluster::MarkDamaged(StoreId store) {
  ORRERY_ASSERT(Holders().contains(store));
  damaged_.insert(store);
  rotten_.insert(store);
  rebuilding_.erase(store);
}

void SimCluster::MarkRotten(StoreId store) {
  const bool is_trusted = !rotten_.contains(store) || rebuilding_.contains(store);
  MarkDamaged(store);
  const StoreOptions& options = shape_.options;
  const bool finds_and_rebuilds = options.rebuild_damaged && options.scrub_interval > Duration::zero();
  if (is_trusted && finds_and_rebuilds && shape_.placement && shape_.replicas() >= kRebuildingReplicasMin &&
      !shape_.mixed_releases) {
    rebuilding_.insert(store);
  }
}

void SimCluster::AskToReplaceDamaged(StoreId store) {
  const sim::SimDisk& disk = world_.DiskOf(NodeIdOf(store));
  // Rot that no checksum covers may never be found.
  const bool is_evident = disk.HasRot(kEngineFolder) || disk.Peek(kDamageFile) || disk.Peek("quarantine.tmp/IDENT");
  if (rebuilding_.contains(store) && (is_evident || refusing_.contains(store))) {
    world_.Schedule(world_.Now() + kDamageLookInterval,
                    fmt::format("rebuilt/store{}/{}", store.value(), ++damage_looks_[store]),
                    [this, store] { AskToReplaceDamaged(store); });
    return;
  }
  const bool untrusted =
      shape_.placement ? rotten_.contains(store) : damaged_.contains(store) && !fresh_.contains(store);
  if (untrusted) LoseDisk(store);
}

void SimCluster::OnDirectoryOpen(StoreId store) {
  const sim::SimDisk& disk = world_.DiskOf(NodeIdOf(store));
  const std::optional<Bytes> file =
      world_.KeysOf(NodeIdOf(store)).ContentOf(disk, disk.Peek(kStoreIdentFile).value_or(""));
  ORRERY_ASSERT(file.has_value());
  const Incarnation now = DecodeStoreIdent(*file).value().incarnation;  // NOLINT(bugprone-unchecked-optional-access)
  const Incarnation before = std::exchange(incarnations_[store], now);
  if (!before.valid() || before == now) return;
  if (!rotten_.contains(store)) {
    return Break("sound-store-kept",
                 fmt::format("store {} gave up its data, but none of it was damaged", store.value()), "");
  }
  ORRERY_PROBE(world_.probes(), "faults.store.rebuilds_itself");
  if (unable_to_start_.erase(store) == 0) OnLeavesForRepair(store, "gives up its data");
  if (tight_percent_ > 0) {
    ORRERY_PROBE(world_.probes(), "faults.store.rebuilds_on_tight_disk");
    const TightDisk& tight =
        tight_disks_[store] = {.quarantined_file = fmt::format("damaged-{:016x}/{}", before.value(), kStoreIdentFile),
                               .size_bytes = disk.used_bytes() * 100 / tight_percent_ + shape_.options.reserve_bytes};
    world_.DiskOf(NodeIdOf(store)).SetSize(tight.size_bytes);
  }
  if (rebuilding_.erase(store) > 0) rotten_.erase(store);
  refusing_.erase(store);
  oracle_.OnDiskLost(store);
  oracle_.ForbidToRun(store, false);
  budget_.OnReplicasLost(store);
}

void SimCluster::OnLeavesForRepair(StoreId store, std::string_view what) {
  // A lost disk, or a late copy of a request, may have ended the maintenance.
  if (!maintenance_.allowed().valid() || !IsInMaintenance(maintenance_.allowed())) return;
  const std::string words = maintenance_.CheckLeaving(store, Electorates());
  if (words.empty()) return;
  Break("repair-keeps-majority", fmt::format("store {} {}, but {}", store.value(), what, words), "");
}

bool SimCluster::IsInMaintenance(StoreId store) const {
  return world_.DiskOf(NodeIdOf(store)).Peek(kMaintenanceFile).has_value();
}

MaintenanceInvariant::Electorates SimCluster::Electorates() const {
  MaintenanceInvariant::Electorates electorates;
  for (const RegionId region : Regions()) electorates[region] = oracle_.ElectorateOf(region);
  return electorates;
}

Status SimCluster::TightenDisks(uint32_t percent) {
  ORRERY_ASSERT(percent > 0 && percent < 100);
  if (shape_.options.reserve_bytes == 0) return {StatusCode::kConflict, "the stores keep no reserve"};
  tight_percent_ = percent;
  return Status::Ok();
}

void SimCluster::LookAtDamagedStores() {
  if (!rotten_.empty()) {
    const sim::ProbeSighting failed = world_.SightingOf("server.damage.cannot_start");
    if (std::exchange(failed_starts_, failed.count) != failed.count) unable_to_start_.insert(StoreOf(failed.where));
  }
  std::erase_if(tight_disks_, [this](const auto& entry) {
    const auto& [store, tight] = entry;
    sim::SimDisk& disk = world_.DiskOf(NodeIdOf(store));
    const bool is_gone = !disk.Peek(tight.quarantined_file);
    disk.SetSize(is_gone ? std::nullopt : std::optional(tight.size_bytes));  // Other faults lift limits when they end.
    OnSpaceLow(Duration::zero());
    return is_gone;
  });
}

}  // namespace orrery::faults
