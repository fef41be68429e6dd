#pragma once

#include <cstdint>
#include <set>
#include <string>
#include <string_view>

#include "faults/explain/timeline.h"

namespace orrery::faults {

/// The keys, regions and stores that a story should be about: the subject of a failure, and the regions in which its
/// keys last changed.
class StoryFocus {
 public:
  /// Requires MarkWitness(timeline).
  explicit StoryFocus(const Timeline& timeline);

  /// Whether `text` names one of the regions; one of the stores.
  bool HasRegionIn(std::string_view text) const;
  bool HasStoreIn(std::string_view text) const;
  bool has_stores() const { return !stores_.empty(); }

  /// Call it with each log line, in order. Once a region of the witness is split off, its parent counts as well.
  void FollowSplit(std::string_view log_line);

  /// "account/000007, region 4000, store1"; empty if the witness names none.
  std::string ToString() const;

 private:
  std::set<std::string> keys_;
  std::set<uint64_t> regions_;
  std::set<uint64_t> parents_;
  std::set<uint64_t> stores_;
};

}  // namespace orrery::faults
