#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <unordered_map>

#include "runtime/base/assert.h"

namespace orrery {

/// A map whose keys are one of the id types of ids.h. Lookups use a hash table, but iteration is in key order, so
/// nothing depends on hash order. Its functions behave like those of std::map, including which iterators stay valid.
template <class Id, class Value>
class IndexedMap {
 public:
  using Ordered = std::map<Id, Value>;

  IndexedMap() = default;
  IndexedMap(const IndexedMap&) = delete;
  IndexedMap& operator=(const IndexedMap&) = delete;

  const Ordered& ordered() const { return ordered_; }
  bool empty() const { return ordered_.empty(); }
  size_t size() const { return ordered_.size(); }
  auto begin() const { return ordered_.begin(); }
  auto end() const { return ordered_.end(); }
  auto lower_bound(Id id) const { return ordered_.lower_bound(id); }
  auto upper_bound(Id id) const { return ordered_.upper_bound(id); }

  typename Ordered::iterator find(Id id) {
    const auto found = places_.find(id.value());
    return found == places_.end() ? ordered_.end() : found->second;
  }
  typename Ordered::const_iterator find(Id id) const {
    const auto found = places_.find(id.value());
    return found == places_.end() ? ordered_.end() : typename Ordered::const_iterator(found->second);
  }
  /// Requires: it holds `id`.
  const Value& at(Id id) const {
    const auto found = find(id);
    ORRERY_ASSERT(found != end());
    return found->second;
  }
  Value& operator[](Id id) {
    const auto [place, is_new] = places_.try_emplace(id.value());
    if (is_new) place->second = ordered_.try_emplace(id).first;
    return place->second->second;
  }
  /// The value is destroyed only when it can no longer be found.
  void erase(Id id) {
    places_.erase(id.value());
    const auto removed = ordered_.extract(id);
  }

 private:
  std::unordered_map<uint64_t, typename Ordered::iterator> places_;
  Ordered ordered_;
};

}  // namespace orrery
