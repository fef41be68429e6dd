#pragma once

#include <map>
#include <optional>
#include <vector>

#include "runtime/base/bytes.h"
#include "runtime/base/ids.h"

namespace orrery {

/// Which region of this store holds which keys: ranges that never overlap. Empty ranges hold no key and are left out.
/// Pure.
class RangeIndex {
 public:
  /// Replaces the region's range. Requires: it overlaps no other region's. An empty `end` is "no end".
  void Set(RegionId region, ByteView begin, ByteView end);
  void Remove(RegionId region);

  /// The region that holds `key`; invalid if none does.
  RegionId Find(ByteView key) const;
  /// Those that have a key in [begin, end), by key.
  std::vector<RegionId> Overlapping(ByteView begin, ByteView end) const;
  /// Whether any but `except` has.
  bool IsTaken(ByteView begin, ByteView end, RegionId except) const;

 private:
  struct Range {
    RegionId region;
    Bytes end;
  };

  std::map<Bytes, Range, std::less<>> by_begin_;
  std::map<RegionId, Bytes> begins_;
};

}  // namespace orrery
