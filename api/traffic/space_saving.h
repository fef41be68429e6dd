#pragma once

#include <algorithm>
#include <cstdint>
#include <map>
#include <vector>

#include "runtime/base/assert.h"

namespace orrery {

enum class Access : uint8_t { kRead, kWrite };

/// How often something was read and written.
struct AccessCounts {
  uint64_t reads = 0;
  uint64_t writes = 0;

  uint64_t sum() const { return reads + writes; }
  void Add(Access access) { ++(access == Access::kRead ? reads : writes); }
  void Add(const AccessCounts& other) {
    reads += other.reads;
    writes += other.writes;
  }
  friend bool operator==(const AccessCounts&, const AccessCounts&) = default;
};

/// The most frequent of any number of keys, in bounded memory: Space-Saving (Metwally, Agrawal and El Abbadi,
/// "Efficient Computation of Frequent and Top-k Elements in Data Streams", ICDT 2005).
///
/// There are so many places. A key that finds none free takes that of the least frequent one, and begins with its
/// count. So every key that made up more than one part in `places` of the whole is there. Told is only what surely was
/// the key's own: never too much, and too little by at most that part. A value; never suspends.
template <class Key>
class SpaceSaving {
 public:
  /// Requires: places > 0.
  explicit SpaceSaving(size_t places) : places_(places) { ORRERY_ASSERT(places > 0); }

  template <class KeyView>
  void Add(const KeyView& key, Access access) {
    const auto known = index_.find(key);
    const size_t at = known != index_.end() ? known->second : PlaceFor(Key(key));
    counters_[at].own.Add(access);
  }

  /// `visit(key, counts)` for each key that has a place, by key.
  template <class Visit>
  void ForEach(Visit&& visit) const {
    for (const auto& [key, at] : index_) visit(key, counters_[at].own);
  }

 private:
  struct Counter {
    AccessCounts own;
    uint64_t inherited = 0;
    typename std::map<Key, size_t, std::less<>>::iterator key;

    uint64_t count() const { return own.sum() + inherited; }
  };

  size_t PlaceFor(Key key) {
    if (counters_.size() < places_) {
      counters_.push_back({.own = {}, .inherited = 0, .key = {}});
      counters_.back().key = index_.emplace(std::move(key), counters_.size() - 1).first;
      return counters_.size() - 1;
    }
    const auto least = std::min_element(counters_.begin(), counters_.end(),
                                        [](const Counter& a, const Counter& b) { return a.count() < b.count(); });
    const auto at = static_cast<size_t>(least - counters_.begin());
    index_.erase(least->key);
    *least = {.own = {}, .inherited = least->count(), .key = index_.emplace(std::move(key), at).first};
    return at;
  }

  size_t places_;
  std::vector<Counter> counters_;
  std::map<Key, size_t, std::less<>> index_;
};

}  // namespace orrery
