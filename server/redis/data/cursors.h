#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <optional>

#include "runtime/base/bytes.h"
#include "runtime/base/random.h"

namespace orrery {

/// Maps the cursor numbers that SCAN gives to clients to their key positions. The oldest cursors are forgotten.
class RedisCursors {
 public:
  explicit RedisCursors(Random random) : random_(random) {}

  /// Suspends.
  uint64_t Keep(const Bytes& position);
  /// A cursor that another store has issued.
  void KeepCopy(uint64_t cursor, Bytes position) { copies_.Add(cursor, std::move(position)); }
  /// nullopt: it is not known to this process, or is forgotten.
  std::optional<Bytes> Find(uint64_t cursor) const;

  /// Passes a new cursor on to another store. Suspends. Empty: there is none.
  std::function<void(uint64_t cursor, const Bytes& position)> replicate;

 private:
  struct Recent {
    std::map<uint64_t, Bytes> positions;
    std::deque<uint64_t> order;  ///< Oldest first.

    void Add(uint64_t cursor, Bytes position);
  };

  Random random_;
  Recent own_;
  Recent copies_;
};

}  // namespace orrery
