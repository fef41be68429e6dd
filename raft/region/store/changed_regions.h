#pragma once

#include <cstdint>
#include <deque>
#include <optional>
#include <vector>

#include "runtime/base/ids.h"

namespace orrery {

/// The regions in which something has lately changed on one store, so that nobody has to look at all of them. A replica
/// is noted when it begins or ends, when its term, range or members change, when it installs a snapshot, and when it
/// stops leading. Higher layers may add notes. Nothing suspends.
class ChangedRegions {
 public:
  /// A place among the notes.
  struct Mark {
    uint64_t boot = 0;
    uint64_t notes = 0;  ///< So many came before it.
  };

  /// `boot` is not 0, and differs between the starts of a store.
  explicit ChangedRegions(uint64_t boot) : boot_(boot) {}

  void Note(RegionId region);
  Mark mark() const { return {.boot = boot_, .notes = forgotten_ + notes_.size()}; }
  /// The regions noted after `since`, some perhaps repeatedly. Nothing if the mark is too old, or not of this start.
  std::optional<std::vector<RegionId>> Since(Mark since) const;

 private:
  uint64_t boot_;
  uint64_t forgotten_ = 0;
  std::deque<RegionId> notes_;
};

}  // namespace orrery
