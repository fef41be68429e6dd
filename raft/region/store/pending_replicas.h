#pragma once

#include <map>
#include <optional>

#include "api/region.h"
#include "raft/core/types.h"
#include "runtime/base/ids.h"

namespace orrery {

/// What a store knows of replicas that have no state there yet: those that wait for their first snapshot, and children
/// whose parent has not applied the split. Owned by the store; nothing suspends.
class PendingReplicas {
 public:
  /// A vote request that arrived before its replica was founded.
  struct EarlyMessage {
    StoreLife from;
    raft::Message message;
  };

  /// Keeps the last message of each region. If too many regions have one, the message of another is dropped.
  void KeepEarly(RegionId region, EarlyMessage early);
  /// Returns and forgets the region's message, or nullopt if none was kept.
  std::optional<EarlyMessage> TakeEarly(RegionId region);

  /// Records a replica that waits for its first snapshot, with the range and version that it was introduced with.
  void AddWaiting(const Region& introduced) { waiting_[introduced.id] = introduced; }
  void RemoveWaiting(RegionId region) { waiting_.erase(region); }
  /// Whether a waiting replica was introduced with some keys of `region`, at an older version.
  bool HasOlderWaiting(const Region& region) const;

 private:
  std::map<RegionId, EarlyMessage> early_;
  std::map<RegionId, Region> waiting_;
};

}  // namespace orrery
