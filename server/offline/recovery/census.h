#pragma once

#include <map>
#include <span>
#include <vector>

#include "server/offline/recovery/survey.h"

namespace orrery::recovery {

/// A replica and the survey that lists it. Both point into the surveys.
struct Copy {
  const Survey* survey = nullptr;
  const Replica* replica = nullptr;
};

/// Combines the surveys of all surviving stores by Raft group. Pure; the surveys must outlive it.
class Census {
 public:
  /// Requires: no store twice.
  explicit Census(std::span<const Survey> surveys);

  struct Group {
    std::vector<Copy> copies;  ///< Those that hold data, the best log first. Never empty.
    /// The newest one that is known to be committed, then every later one in any log.
    std::vector<const Configuration*> configurations;
  };
  /// Groups of which some survivor holds data, the placement driver's included.
  const std::map<RegionId, Group>& groups() const { return groups_; }

  /// Whether the best log has every acknowledged write to the keys that the region holds at that log's end.
  bool IsComplete(RegionId region) const;
  /// The same for one of Replica::parts.
  bool IsComplete(const Copy& copy, const Region& part) const;
  /// Whether the replica's peer is in one of its group's configurations.
  bool IsMember(const Replica& replica) const;
  /// The region's newest applied state if it can go on as it is: it is complete, and no member is in the middle of a
  /// split or merge, or behind one. Else null.
  const Region* Intact(RegionId region) const;

 private:
  bool KeepsMajority(RegionId region, std::span<const GroupMember> members) const;
  bool KeepsMajorities(RegionId region) const;

  std::map<StoreId, Incarnation> survivors_;
  std::map<RegionId, Group> groups_;
  /// The largest peer that a store has given up.
  std::map<RegionId, std::map<StoreId, PeerId>> removed_;
};

}  // namespace orrery::recovery
