#pragma once

#include <cstdint>
#include <set>
#include <string>
#include <string_view>

namespace orrery::faults {

/// The regions, stores and operations that a witness names: what its story should be about.
class StoryFocus {
 public:
  /// Recognises "region 7", "store 2", "store2", "node2" and "bank0/client2 #28".
  explicit StoryFocus(std::string witness);

  /// Whether `text` names one of the regions; one of the stores.
  bool HasRegionIn(std::string_view text) const;
  bool HasStoreIn(std::string_view text) const;
  bool HasOperation(std::string_view client, uint64_t ordinal) const;
  bool has_stores() const { return !stores_.empty(); }

  /// Call it with each log line, in order. Once a region of the witness is split off, its parent counts as well.
  void FollowSplit(std::string_view log_line);

  /// "region 4000, store1"; empty if the witness names neither.
  std::string ToString() const;

 private:
  std::string witness_;
  std::set<uint64_t> regions_;
  std::set<uint64_t> parents_;
  std::set<uint64_t> stores_;
};

}  // namespace orrery::faults
