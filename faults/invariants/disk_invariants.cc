#include "faults/invariants/disk_invariants.h"

#include <functional>
#include <string>
#include <utility>

#include "runtime/encryption/seeded_keys.h"
#include "runtime/runtime.h"
#include "sim/disk/sim_disk.h"
#include "sim/machine_keys.h"

namespace orrery::faults {
namespace {

/// Only an injected pause within a turn makes it last so long.
constexpr Duration kFrozenTurn = seconds(1);

auto ReporterOf(SimCluster& cluster) {
  return [&cluster](std::string name, std::string words) { cluster.Break(std::move(name), std::move(words), ""); };
}

}  // namespace

DiskInvariants::DiskInvariants(SimCluster& cluster)
    : cluster_(cluster),
      world_(cluster.world()),
      durability_(ReporterOf(cluster)),
      ciphertext_(ReporterOf(cluster)),
      read_back_(world_, std::bind_front(&SimCluster::Break, &cluster)) {}

void DiskInvariants::OnStoreAdded(StoreId store) {
  if (cluster_.shape().encrypted) ciphertext_.Watch(world_.DiskOf(NodeIdOf(store)), &world_.probes());
}

void DiskInvariants::OnBoot(StoreId store, Runtime& runtime, StoreConfig& config) {
  sim::SimDisk& disk = world_.DiskOf(NodeIdOf(store));
  config.commit_observer = durability_.Watch(store, disk);
  if (!cluster_.shape().encrypted) return;
  const encryption::Options wrong = encryption::SeededKeys(runtime.random.Split("wrong key"));
  ciphertext_.TryWrongKey(disk, [&] { return encryption::EncryptedDisk::Unlock(disk, wrong).ok(); });
}

void DiskInvariants::AfterEvent() {
  for (const StoreId store : cluster_.stores()) {
    const NodeId node = NodeIdOf(store);
    const sim::SimDisk& disk = world_.DiskOf(node);
    if (disk.failed_writes() == 0) continue;
    const bool frozen = world_.IsPaused(node) || world_.BusyUntil(node) > world_.Now() + kFrozenTurn;
    const FailedWriteLaw::View view{.up = world_.IsUp(node),
                                    .hindered = frozen || disk.stuck() || disk.slow(),
                                    .life = disk.life(),
                                    .failed_writes = disk.failed_writes(),
                                    .told = world_.BusyUntil(node)};
    const std::string words = failed_writes_.Look(store, view, world_.Now());
    if (words.empty()) continue;
    const bool full = disk.first_failed_write() == StatusCode::kNoSpace;
    cluster_.Break("failed-write-ends-store", words, full ? "full" : "error");
  }
}

}  // namespace orrery::faults
