#include <fmt/core.h>

#include "faults/cluster/sim_cluster.h"
#include "runtime/base/probe.h"
#include "runtime/encryption/seeded_keys.h"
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

void SimCluster::TryWrongKey(StoreId store, Runtime& runtime) {
  sim::SimDisk& disk = world_.DiskOf(NodeIdOf(store));
  const encryption::Options wrong = encryption::SeededKeys(runtime.random.Split("wrong key"));
  ciphertext_.TryWrongKey(disk, [&] { return encryption::EncryptedDisk::Unlock(disk, wrong).ok(); });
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
  if (rebuilding_.erase(store) > 0) rotten_.erase(store);
  refusing_.erase(store);
  oracle_.OnDiskLost(store);
  oracle_.ForbidToRun(store, false);
  budget_.OnReplicasLost(store);
}

}  // namespace orrery::faults
