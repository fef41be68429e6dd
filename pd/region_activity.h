#pragma once

#include <algorithm>
#include <map>

#include "api/pd/pd_reports.h"
#include "runtime/base/time.h"

namespace orrery {

/// Tracks the load of regions, and how long each has been idle, during one PD leadership. Its times are measured from
/// the start of the tracking. It is a plain value, and never suspends.
class RegionActivity {
 public:
  /// A region's last reported load, and the time of that report.
  struct Load {
    RegionLoad load;
    Duration reported{0};
  };

  /// How long stores measure a load before they report it.
  void set_load_window(Duration window) { load_window_ = window; }

  /// Advances the clock by `passed`. Forgets outdated loads, and activity that is older than `memory`.
  void Advance(Duration passed, Duration memory) {
    now_ += passed;
    std::erase_if(loads_, [this](const auto& each) { return now_ - each.second.reported > ReportTime(); });
    std::erase_if(warm_at_, [&](const auto& each) { return now_ - each.second > memory; });
    std::erase_if(merges_, [this](const auto& each) { return now_ - each.second.at > 16 * each.second.pause; });
  }
  void NoteLoad(const RegionLoad& load) { loads_[load.region] = {.load = load, .reported = now_}; }
  /// Records that the region is in use or was just split, which resets ColdFor.
  void NoteWarm(RegionId region) { warm_at_[region] = now_; }
  void NoteLoadMoved() { settled_at_ = now_ + ReportTime(); }
  /// Records an attempt to extend `target` down to the key `begin` by a merge. That can fail, and sizes are estimates,
  /// so the result may be split again at once. Each repeat of a merge therefore waits four times as long as the last.
  void NoteMerge(RegionId target, const Bytes& begin, Duration merge_after) {
    Merge& merge = merges_[target];
    const bool repeats = merge.pause > Duration(0) && merge.begin == begin;
    const Duration pause = repeats ? std::min<Duration>(4 * merge.pause, hours(24)) : Duration(seconds(10));
    merge = {.begin = begin, .at = now_, .pause = std::max(pause, merge_after)};
  }
  bool IsMergePaused(RegionId target, const Bytes& begin) const {
    const auto merge = merges_.find(target);
    return merge != merges_.end() && merge->second.begin == begin && now_ < merge->second.at + merge->second.pause;
  }

  const std::map<RegionId, Load>& loads() const { return loads_; }
  bool is_settling() const { return now_ < settled_at_; }
  Duration observed_for() const { return now_; }
  Duration ColdFor(RegionId region) const {
    const auto found = warm_at_.find(region);
    return found == warm_at_.end() ? now_ : now_ - found->second;
  }

 private:
  struct Merge {
    Bytes begin;
    Duration at{0};
    Duration pause{0};
  };

  /// The time within which a region's leader, even a new one, reports its load. Older reports are dropped. After a move
  /// or a split for load, the next one waits this long.
  Duration ReportTime() const { return load_window_ * 5 / 2; }

  Duration load_window_ = seconds(10);
  Duration now_{0};
  Duration settled_at_{0};
  std::map<RegionId, Load> loads_;
  std::map<RegionId, Duration> warm_at_;
  std::map<RegionId, Merge> merges_;
};

}  // namespace orrery
