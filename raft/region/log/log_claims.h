#pragma once

#include <limits>
#include <map>
#include <vector>

#include "raft/core/progress.h"
#include "runtime/base/ids.h"

namespace orrery {

/// Followers that were sent a snapshot and do not follow by the log yet. What was written since their snapshot has to
/// stay in the log, however much it is: else they need the next snapshot as soon as they have this one, and under
/// steady writes never stop to. A claim ends with the snapshot, if it fails, and lasts at most four times as long
/// as sending it took: whoever cannot keep up with the writes does not fill the leader's disk.
/// Followers that keep up claim what they lack, too: it is no more than is written between two looks, and each would
/// need a snapshot for a few entries that are on their way. For log GC, which looks at it now and then. Pure.
class LogClaims {
 public:
  /// `peer` is sent a snapshot as of `index`.
  void Begin(PeerId peer, LogIndex index);
  /// The snapshot did not arrive.
  void End(PeerId peer);
  /// Records that the log is truncated up to `index`, which leaves the followers without a claim behind it.
  void NoteCut(const std::vector<raft::Progress>& progress, LogIndex index);
  /// Whether the follower needs a snapshot that has not begun, so that no entry is of use to it.
  bool IsLeftBehind(const raft::Progress& follower) const;
  void Clear() { *this = LogClaims(); }

  /// One look of log GC; `applied` is how far the leader is.
  void Look(const std::vector<raft::Progress>& progress, LogIndex applied);
  /// The last position up to `index` that nobody claims.
  LogIndex Limit(LogIndex index) const;

 private:
  struct Claim {
    LogIndex from;  ///< It has, or is being sent, everything up to here.
    uint64_t looks_sending = 0;
    uint64_t looks_following = 0;
  };

  /// Notes how far the follower is. False if it claims nothing any more.
  static bool Stands(Claim& claim, const raft::Progress& progress, LogIndex applied);

  std::map<PeerId, Claim> claims_;
  /// The index that each follower lacked when it was left behind. A new leader knows no position of an absent follower,
  /// so the log's first index cannot tell this.
  std::map<PeerId, LogIndex> lacked_;
  LogIndex looked_at_;                                       ///< How far the leader was at the last look.
  LogIndex followed_{std::numeric_limits<uint64_t>::max()};  ///< All that keep up have everything up to here.
};

}  // namespace orrery
