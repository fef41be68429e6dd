#include "faults/shrink/story_focus.h"

#include <fmt/core.h>

#include <algorithm>

namespace orrery::faults {
namespace {

std::set<uint64_t> RegionsIn(std::string_view text) {
  const std::vector<uint64_t> regions = NumbersAfter(text, "region ");
  return {regions.begin(), regions.end()};
}

bool ShareAny(const std::set<uint64_t>& a, const std::set<uint64_t>& b) {
  return std::any_of(a.begin(), a.end(), [&b](uint64_t number) { return b.contains(number); });
}

}  // namespace

StoryFocus::StoryFocus(const Timeline& timeline) : keys_(timeline.subject.keys), regions_(timeline.subject.regions) {
  for (const std::string& lane : timeline.subject.lanes) stores_.merge(StoresIn(lane));
  std::set<std::string> unplaced = keys_;
  for (size_t i = timeline.violation ? timeline.anomaly.value_or(*timeline.violation) + 1 : 0; i-- > 0;) {
    const TimelineEvent& event = timeline.events[i];
    if (!IsRowChange(event)) continue;
    for (const std::string& key : event.keys) {
      if (unplaced.erase(key) > 0) regions_.insert(event.regions.begin(), event.regions.end());
    }
  }
}

bool StoryFocus::HasRegionIn(std::string_view text) const {
  const std::set<uint64_t> named = RegionsIn(text);
  return ShareAny(named, regions_) || ShareAny(named, parents_);
}

bool StoryFocus::HasStoreIn(std::string_view text) const {
  return ShareAny(StoresIn(text), stores_);
}

void StoryFocus::FollowSplit(std::string_view log_line) {
  const size_t split = log_line.find(": split off ");
  if (split == std::string_view::npos || !ShareAny(RegionsIn(log_line.substr(0, split)), regions_)) return;
  parents_.merge(RegionsIn(log_line.substr(split)));
}

std::string StoryFocus::ToString() const {
  std::string text;
  for (const std::string& key : keys_) text += ", " + key;
  for (const uint64_t region : regions_) text += fmt::format(", region {}", region);
  for (const uint64_t store : stores_) text += fmt::format(", store{}", store);
  return text.empty() ? text : text.substr(2);
}

}  // namespace orrery::faults
