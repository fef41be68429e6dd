#pragma once

#include <cstdint>
#include <deque>
#include <optional>
#include <vector>

#include "runtime/base/ids.h"

namespace orrery {

/// A bounded log of the regions that recently changed on one store, so that nobody has to poll all of them. A region is
/// recorded when its replica is created or destroyed, changes its term, range or members, installs a snapshot, or stops
/// leading. Higher layers may record other changes. Nothing suspends.
class ChangedRegions {
 public:
  /// A position in the log of changed regions.
  struct Mark {
    uint64_t boot = 0;
    uint64_t notes = 0;  ///< The number of changes that were recorded before this position.
  };

  /// `boot` identifies this start of the store. It must not be 0, and must differ between starts.
  explicit ChangedRegions(uint64_t boot) : boot_(boot) {}

  void Note(RegionId region);
  Mark mark() const { return {.boot = boot_, .notes = forgotten_ + notes_.size()}; }
  /// Returns the regions recorded after `since`, possibly with duplicates. Returns nullopt if the mark is too old, or
  /// from another start of the store.
  std::optional<std::vector<RegionId>> Since(Mark since) const;

 private:
  uint64_t boot_;
  uint64_t forgotten_ = 0;
  std::deque<RegionId> notes_;
};

}  // namespace orrery
