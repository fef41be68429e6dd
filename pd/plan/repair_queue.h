#pragma once

#include <queue>
#include <span>
#include <vector>

#include "pd/plan/outlook.h"

namespace orrery {

/// Yields in id order the regions that may need one kind of repair, without visiting the others. A replica that is
/// silent but not yet down needs no repair. `outlook` must outlive the queue. Never suspends.
class RepairQueue {
 public:
  /// Holds the regions with an id above `after`.
  RepairQueue(const Outlook& outlook, Need need, RegionId after);

  bool empty() const { return groups_.empty(); }
  /// Removes and returns the smallest region id. Requires: the queue is not empty.
  RegionId Pop();

 private:
  using Rest = std::span<const RegionIndex::Entry>;
  struct StartsLater {
    bool operator()(Rest a, Rest b) const { return a.front().region > b.front().region; }
  };

  const Outlook& outlook_;
  std::priority_queue<Rest, std::vector<Rest>, StartsLater> groups_;
};

}  // namespace orrery
