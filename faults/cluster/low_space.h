#pragma once

#include <cstdint>
#include <map>
#include <string>

#include "runtime/base/ids.h"
#include "runtime/base/status.h"
#include "runtime/base/time.h"
#include "sim/world.h"

namespace orrery::faults {

/// Knows when a disk of a simulated cluster is short of space, and limits the disks of stores that rebuild their data.
/// Nothing here suspends.
class LowSpace {
 public:
  /// `world` outlives it. `reserve_bytes` is the space that each store keeps free.
  LowSpace(sim::World& world, uint64_t reserve_bytes) : world_(world), reserve_bytes_(reserve_bytes) {}

  /// From now on, the data that a store gives up fills `percent` of its disk, not counting the reserve, until the store
  /// deletes it. That outlasts the healing. kConflict if the stores keep no reserve.
  Status TightenDisks(uint32_t percent);
  /// The store has given up the data of its incarnation `before`.
  void OnDataGivenUp(StoreId store, Incarnation before);
  /// A disk reports little free space for the time `lasts`. Stores may act on that for some seconds more.
  void OnSpaceLow(Duration lasts);
  bool IsSpaceLow() const { return world_.Now() < low_until_; }
  bool WasSpaceLow() const { return low_until_ > Duration(0); }

  /// Lifts the limit of each disk whose store has deleted the data that it gave up.
  void AfterEvent();

 private:
  struct TightDisk {
    std::string quarantined_file;
    uint64_t size_bytes = 0;
  };

  sim::World& world_;
  const uint64_t reserve_bytes_;
  uint32_t tight_percent_ = 0;  ///< Zero means that disks have no limit.
  std::map<StoreId, TightDisk> tight_disks_;
  Duration low_until_{0};
};

}  // namespace orrery::faults
