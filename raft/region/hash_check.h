#pragma once

#include <cstdint>
#include <optional>
#include <utility>
#include <vector>

#include "raft/region/state_hash.h"
#include "runtime/base/ids.h"
#include "runtime/base/status.h"

namespace orrery {

/// One replica's state for the consistency check: when the next check is due, and the latest hashes of its data. Owned
/// by the peer. It does no I/O.
class HashCheck {
 public:
  static constexpr size_t kHashesKept = 4;

  /// Counts one tick of the leader, and returns whether a check is due. `interval_ticks` counts from the end of the
  /// last check; 0 disables checks.
  bool Tick(uint64_t interval_ticks);

  /// Returns whether a hash is being computed.
  bool hashing() const { return hashing_.has_value(); }
  bool IsHashing(LogIndex index) const { return hashing_ == index; }
  /// Records that hashing of the state as of `index` has begun. Requires: !hashing().
  void Begin(LogIndex index);
  /// Records the computed hash, or the error that prevented it. Requires: hashing().
  void Finish(const Result<StateHash>& state);
  /// Returns the result for `index`, or null unless it is among the last kHashesKept. Valid until the next Finish.
  const Result<StateHash>* Find(LogIndex index) const;

 private:
  uint64_t ticks_ = 0;
  std::optional<LogIndex> hashing_;
  std::vector<std::pair<LogIndex, Result<StateHash>>> hashes_;
};

}  // namespace orrery
