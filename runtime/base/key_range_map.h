#pragma once

#include <algorithm>
#include <iterator>
#include <map>

#include "runtime/base/bytes.h"

namespace orrery {

/// Maps every key to a value, which is stored once for each range of keys with equal values. Initially all values are
/// `Value()`. Never suspends.
template <class Value>
class KeyRangeMap {
 public:
  /// Valid until the next Update.
  const Value& At(ByteView key) const { return std::prev(ranges_.upper_bound(key))->second; }

  /// The smallest value within [begin, end), which is not empty. An empty `end` is the end of all keys.
  Value Least(ByteView begin, ByteView end) const {
    Value least = At(begin);
    for (auto range = ranges_.upper_bound(begin); range != ranges_.end() && (end.empty() || range->first < end);
         ++range) {
      least = std::min(least, range->second);
    }
    return least;
  }
  /// Calls `visit(first_key, value)` for the ranges that begin at or behind `begin`, in order, until it says false.
  template <class Visit>
  void VisitFrom(ByteView begin, const Visit& visit) const {
    auto range = ranges_.lower_bound(begin);
    while (range != ranges_.end() && visit(range->first, range->second)) ++range;
  }
  /// Replaces the smaller values within [begin, end).
  void Raise(ByteView begin, ByteView end, const Value& to) {
    if (Least(begin, end) < to) Update(begin, end, [&to](ByteView, Value& value) { value = std::max(value, to); });
  }

  /// Calls `change(first_key, value)` for each range of equal values within [begin, end). An empty `end` is the end of
  /// all keys.
  template <class Change>
  void Update(ByteView begin, ByteView end, const Change& change) {
    if (!end.empty() && begin >= end) return;
    const auto first = CutAt(begin);
    const auto behind = end.empty() ? ranges_.end() : CutAt(end);
    for (auto range = first; range != behind; ++range) change(range->first, range->second);
    const auto stop = behind == ranges_.end() ? behind : std::next(behind);
    for (auto range = first; range != stop;) {
      const bool continues = range != ranges_.begin() && std::prev(range)->second == range->second;
      range = continues ? ranges_.erase(range) : std::next(range);
    }
  }

  size_t ranges() const { return ranges_.size(); }

 private:
  using Ranges = std::map<Bytes, Value, std::less<>>;

  typename Ranges::iterator CutAt(ByteView key) {
    const auto behind = ranges_.upper_bound(key);
    const auto holder = std::prev(behind);
    return holder->first == key ? holder : ranges_.emplace_hint(behind, key, holder->second);
  }

  Ranges ranges_{{Bytes(), Value()}};  ///< By first key.
};

}  // namespace orrery
