#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <map>

#include "runtime/base/assert.h"

namespace orrery {

/// A few places for each kind of request, beyond a limit on all requests in progress. A request may wait for another
/// one that its handler sends, to this server or to one that is just as full. If they only shared the limit, those that
/// wait would keep out what they wait for. With a reserve some always end, provided that no request waits for one of
/// its own kind, not even through others. Nothing here suspends.
class MethodReserve {
 public:
  /// `limit` is the one on all requests. Each kind gets an eighth of it plus one, and at most 16 places.
  explicit MethodReserve(size_t limit) : places_(std::min<size_t>(limit / 8 + 1, 16)) {}

  bool HasRoom(uint64_t kind) { return taken_by_kind_[kind] < places_; }
  /// Requires: HasRoom(kind).
  void Take(uint64_t kind) {
    ORRERY_ASSERT(HasRoom(kind));
    ++taken_by_kind_[kind];
    ++taken_;
  }
  /// Requires: a place of that kind was taken.
  void GiveBack(uint64_t kind) {
    size_t& of_kind = taken_by_kind_[kind];
    ORRERY_ASSERT(of_kind > 0);
    --of_kind;
    --taken_;
  }
  size_t taken() const { return taken_; }

 private:
  size_t places_;
  size_t taken_ = 0;
  std::map<uint64_t, size_t> taken_by_kind_;
};

}  // namespace orrery
