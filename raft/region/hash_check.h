#pragma once

#include <cstdint>
#include <optional>

#include "runtime/base/ids.h"

namespace orrery {

/// What a replica's state hashes to as of one entry.
struct HashAt {
  LogIndex index;
  uint64_t hash = 0;
};

/// One replica's part in the consistency check: when the next is due, its own latest hash, and the leader's if that
/// came first. Owned by the peer. Pure.
class HashCheck {
 public:
  enum class Verdict : uint8_t {
    kUndecided,  ///< There is no own hash of that entry, or not yet.
    kEqual,
    kDifferent,
  };

  /// One tick of the leader. True if a check is due; `interval_ticks` count from the end of the last one. 0: never.
  bool Tick(uint64_t interval_ticks);

  /// The state is being hashed.
  bool hashing() const { return hashing_; }
  /// Forgets the own hash, because a newer one was asked for. `started`: it is being computed. Requires: !hashing().
  void Begin(bool started);
  /// The own hash is computed. Returns the leader's hash that waited for it, if any, for Compare.
  std::optional<HashAt> Finish(const HashAt& own);
  /// Keeps the leader's hash for Finish if the own one is older or missing.
  Verdict Compare(const HashAt& leaders);
  /// A snapshot has replaced the state.
  void Forget();

 private:
  uint64_t ticks_ = 0;
  bool hashing_ = false;
  std::optional<HashAt> own_;
  std::optional<HashAt> waiting_;
};

}  // namespace orrery
