#pragma once

#include <functional>
#include <map>

#include "raft/kv/region_writes.h"

namespace orrery {

/// The raw writes of all regions that this store leads. Owned by the node; hears of leaderships from the store's loop.
/// Only for regions whose state machine is a DataMachine.
class RawStore final : public LeadershipListener {
 public:
  /// Finds the memory of the region's machine on this store. Called when a leadership begins; the memory outlives that.
  using MemoryOf = std::function<const WriteMemory&(RegionId)>;

  RawStore(const RegionWrites::Parts& parts, MemoryOf memory_of) : parts_(parts), memory_of_(std::move(memory_of)) {}

  /// kNotLeader if another store leads the region, or this one does not know yet what earlier leaders acknowledged.
  /// Valid until the loop's next turn.
  Result<RegionWrites*> Find(RegionId region);

  void OnLeadershipBegins(Leadership& leadership) override;
  void OnRegionChanged(const Region& region) override;
  void OnLeadershipEnds(RegionId region) override;

 private:
  RegionWrites::Parts parts_;
  MemoryOf memory_of_;
  std::map<RegionId, RegionWrites> led_;
};

}  // namespace orrery
