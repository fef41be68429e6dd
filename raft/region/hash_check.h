#pragma once

#include <cstdint>
#include <optional>
#include <utility>
#include <vector>

#include "raft/region/state_hash.h"
#include "runtime/base/ids.h"
#include "runtime/base/status.h"

namespace orrery {

/// One replica's part in the consistency check: when the next is due, and its latest hashes. Owned by the peer. Pure.
class HashCheck {
 public:
  static constexpr size_t kHashesKept = 4;

  /// One tick of the leader. True if a check is due; `interval_ticks` count from the end of the last one. 0: never.
  bool Tick(uint64_t interval_ticks);

  /// The state is being hashed.
  bool hashing() const { return hashing_.has_value(); }
  bool IsHashing(LogIndex index) const { return hashing_ == index; }
  /// The state as of `index` is being hashed from now on. Requires: !hashing().
  void Begin(LogIndex index);
  /// The hash, or why there is none. Requires: hashing().
  void Finish(const Result<StateHash>& state);
  /// Null unless it is among the latest. Valid until the next Finish.
  const Result<StateHash>* Find(LogIndex index) const;

 private:
  uint64_t ticks_ = 0;
  std::optional<LogIndex> hashing_;
  std::vector<std::pair<LogIndex, Result<StateHash>>> hashes_;
};

}  // namespace orrery
