#pragma once

#include <map>
#include <string>

#include "faults/cluster/cluster_sight.h"
#include "faults/invariants/judged_share.h"

namespace orrery::faults {

/// The law of catching up: a member that is well, and that a well leader with a quorum hears, gets on until it has
/// applied what was committed when it was last complete - also while others are away, and while clients write. Time
/// counts from the last thing that may have held it up, or that it got on by.
class CatchUpLaw {
 public:
  /// A member may stand still for `patience`, and for `for_snapshots` more if a snapshot may have held it up.
  explicit CatchUpLaw(Duration patience, Duration for_snapshots = {})
      : patience_(patience), for_snapshots_(for_snapshots) {}

  /// A moment later than the last one. Empty while the law holds, else what is wrong.
  std::string Look(const ClusterSight& sight);
  /// Of the looks at members, those at which nothing held the member up.
  const JudgedShare& judged() const { return judged_; }

 private:
  struct Member {
    LogIndex goal;  ///< To be applied next.
    LogIndex applied;
    uint64_t chunks = 0;              ///< The most that were taken of one snapshot since it was last held up.
    Duration since{};                 ///< Nothing has held it up since, and it has not got on.
    std::string excuse;               ///< What last did either.
    bool may_await_snapshot = false;  ///< At some time since then.
  };

  /// What holds a member up now, or empty.
  std::string_view Hindrance(const ClusterSight& sight, const ClusterSight::Store& store) const;

  /// Notes how far the store has come. What excuses it at this moment, or empty.
  static std::string_view Advance(Member& member, const ClusterSight& sight, const ClusterSight::Store& store);

  Duration patience_;
  Duration for_snapshots_;
  std::map<StoreId, Member> members_;
  std::map<StoreId, uint64_t> chunks_seen_;  ///< At the last look.
  StoreId leader_;
  std::map<StoreId, uint64_t> other_installs_;  ///< At the last look.
  JudgedShare judged_;
};

}  // namespace orrery::faults
