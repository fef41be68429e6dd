#pragma once

#include <utility>

namespace orrery::faults {

/// Finds keys in an ordered map that are asked for in ascending order, in one walk over it. Checks that run after every
/// event join a store's maps of regions this way. The map must outlive this and lose no entry. Nothing suspends.
template <typename Map>
class AscendingLookup {
 public:
  explicit AscendingLookup(Map& map) : map_(map), next_(map.begin()) {}

  /// The value, or null. Requires: `key` is no smaller than the previous one.
  auto* Find(const typename Map::key_type& key) {
    while (next_ != map_.end() && next_->first < key) ++next_;
    return next_ != map_.end() && next_->first == key ? &next_->second : nullptr;
  }

  /// As Find(), but a missing value is added.
  auto& FindOrAdd(const typename Map::key_type& key) {
    if (Find(key) == nullptr) next_ = map_.try_emplace(next_, key);
    return next_->second;
  }

 private:
  Map& map_;
  decltype(std::declval<Map&>().begin()) next_;
};

}  // namespace orrery::faults
