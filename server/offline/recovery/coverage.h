#pragma once

#include <vector>

#include "server/offline/recovery/census.h"

namespace orrery::recovery {

/// A range of keys, and the surviving replica from which its data is recovered.
struct Stretch {
  Bytes begin;
  Bytes end;                     ///< Empty: no end.
  Copy copy;                     ///< Null: no survivor has these keys.
  const Region* part = nullptr;  ///< One of the copy's parts, which contains the range.
  bool complete = false;         ///< No acknowledged write is missing.
};

/// Covers every key once, in order. For each key a complete region wins, else the highest version; of one group's logs
/// only the best that reaches the key counts. Pure. kConflict: two regions are complete for the same key, which one
/// moment of one cluster cannot show.
Result<std::vector<Stretch>> CoverKeys(const Census& census);

}  // namespace orrery::recovery
