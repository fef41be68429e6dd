#pragma once

#include <deque>
#include <utility>

#include "api/traffic/space_saving.h"
#include "runtime/base/time.h"

namespace orrery {

/// What was most frequent within the last minute: a window that moves on in steps, each with counters of its own. A
/// value; never suspends.
template <class Key>
class HotList {
 public:
  static constexpr Duration kStep = seconds(10);
  static constexpr size_t kSteps = 6;
  static constexpr size_t kPlaces = 128;

  template <class KeyView>
  void Add(const KeyView& key, Access access, Instant now) {
    if (steps_.empty() || now - steps_.back().first >= kStep) steps_.emplace_back(now, kPlaces);
    Forget(now);
    steps_.back().second.Add(key, access);
  }

  /// How much of the last minute is known.
  Duration Span(Instant now) const { return steps_.empty() ? Duration(0) : now - steps_.front().first; }

  /// The hottest first, `most` at most.
  std::vector<std::pair<Key, AccessCounts>> Hottest(size_t most, Instant now) {
    Forget(now);
    std::map<Key, AccessCounts> all;
    for (const auto& [begun, step] : steps_) {
      step.ForEach([&all](const Key& key, const AccessCounts& counts) { all[key].Add(counts); });
    }
    std::vector<std::pair<Key, AccessCounts>> hottest(all.begin(), all.end());
    std::stable_sort(hottest.begin(), hottest.end(),
                     [](const auto& a, const auto& b) { return a.second.sum() > b.second.sum(); });
    if (hottest.size() > most) hottest.erase(hottest.begin() + static_cast<ptrdiff_t>(most), hottest.end());
    return hottest;
  }

 private:
  void Forget(Instant now) {
    while (!steps_.empty() && now - steps_.front().first >= kStep * kSteps) steps_.pop_front();
  }

  std::deque<std::pair<Instant, SpaceSaving<Key>>> steps_;  ///< Each with its begin.
};

}  // namespace orrery
