#pragma once

#include <map>
#include <optional>
#include <utility>
#include <vector>

#include "api/region.h"
#include "runtime/base/assert.h"

namespace orrery {

inline const Region& RegionOf(const Region& region) {
  return region;
}

/// Regions as they are heard of: late, out of order, one by one. Holds for every key the region with the newest version
/// that was heard to hold it, so no two overlap; between hearing of one child of a split and of the other there may be
/// a gap. `Held` is a Region, or something that RegionOf finds one in. A value.
template <class Held>
class RegionMap {
 public:
  enum class News : uint8_t {
    kNew,       ///< Newer than all that is known of its keys.
    kKnown,     ///< The very state that is known.
    kOutdated,  ///< Its region or one of its keys has gone on since.
  };

  /// A key passes from one region to another only with a larger version (splits and merges), so among overlapping
  /// regions the largest version is the present one.
  News Judge(const Region& region) const {
    if (const Held* held = Find(region.id)) {
      const Region& known = RegionOf(*held);
      if (region.epoch == known.epoch) {
        const bool same_range = region.begin == known.begin && region.end == known.end;
        return same_range ? News::kKnown : News::kOutdated;  // One epoch with two ranges: the first one heard counts.
      }
      if (region.epoch.version < known.epoch.version) return News::kOutdated;
      if (region.epoch.conf_version < known.epoch.conf_version) return News::kOutdated;
    }
    bool outdated = false;
    VisitOverlapping(region, [&](const Region& other) {
      outdated |= other.id != region.id && other.epoch.version >= region.epoch.version;
    });
    return outdated ? News::kOutdated : News::kNew;
  }

  /// Takes it in place of what is known of its keys, unless that is newer. Appends the ids of other regions that had to
  /// go to `displaced`. Requires: a range that is not empty.
  News Take(Held held, std::vector<RegionId>& displaced) {
    const Region& region = RegionOf(held);
    ORRERY_ASSERT(region.end.empty() || region.begin < region.end);
    const News news = Judge(region);
    if (news == News::kOutdated) return news;
    if (news == News::kNew) {
      std::vector<RegionId> gone;
      VisitOverlapping(region, [&](const Region& other) { gone.push_back(other.id); });
      for (const RegionId id : gone) {
        Remove(id);
        if (id != region.id) displaced.push_back(id);
      }
      Remove(region.id);  // Where it was before need not overlap where it is now.
      by_begin_.emplace(region.begin, region.id);
    }
    const RegionId id = region.id;
    by_id_.insert_or_assign(id, std::move(held));
    ORRERY_ASSERT(by_id_.size() == by_begin_.size());
    return news;
  }

  /// nullptr if it is not known.
  const Held* Find(RegionId id) const {
    const auto found = by_id_.find(id);
    return found == by_id_.end() ? nullptr : &found->second;
  }
  /// The region that holds `key`; nullptr in a gap.
  const Held* FindByKey(ByteView key) const {
    const Held* found = AtOrBefore(by_begin_.upper_bound(key));
    return found != nullptr && RegionOf(*found).Contains(key) ? found : nullptr;
  }
  /// The region before the one that holds `key`, or before the gap that does; nullptr if there is none.
  const Held* FindBefore(ByteView key) const {
    const auto at = by_begin_.upper_bound(key);
    const Held* found = AtOrBefore(at);
    if (found == nullptr || !RegionOf(*found).Contains(key)) return found;
    return AtOrBefore(std::prev(at));
  }
  /// Calls `visit` for the regions that hold keys at or behind `begin`, in the order of their keys, until it says
  /// false.
  template <class F>
  void VisitFrom(ByteView begin, F&& visit) const {
    auto at = by_begin_.upper_bound(begin);
    if (const Held* first = FindByKey(begin); first != nullptr && !visit(*first)) return;
    for (; at != by_begin_.end(); ++at) {
      if (!visit(by_id_.at(at->second))) return;
    }
  }

  /// The first key that no region is known to hold; nothing if there is none.
  std::optional<Bytes> FirstGap() const {
    Bytes covered;  // All keys before it.
    for (const auto& [begin, id] : by_begin_) {
      if (begin != covered) return covered;
      covered = RegionOf(by_id_.at(id)).end;
      if (covered.empty()) return std::nullopt;
    }
    return covered;
  }

  const std::map<RegionId, Held>& by_id() const { return by_id_; }
  size_t size() const { return by_id_.size(); }

 private:
  using ByBegin = std::map<Bytes, RegionId, std::less<>>;

  const Held* AtOrBefore(typename ByBegin::const_iterator behind) const {
    return behind == by_begin_.begin() ? nullptr : &by_id_.at(std::prev(behind)->second);
  }

  template <class F>
  void VisitOverlapping(const Region& region, F&& visit) const {
    VisitFrom(region.begin, [&](const Held& held) {
      const Region& other = RegionOf(held);
      if (!RangesOverlap(region.begin, region.end, other.begin, other.end)) return false;
      visit(other);
      return true;
    });
  }

  void Remove(RegionId id) {
    const auto found = by_id_.find(id);
    if (found == by_id_.end()) return;
    by_begin_.erase(RegionOf(found->second).begin);
    by_id_.erase(found);
  }

  std::map<RegionId, Held> by_id_;
  ByBegin by_begin_;
};

}  // namespace orrery
