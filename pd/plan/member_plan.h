#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "pd/cluster_view.h"

/// Plans which processes are members of PD's own Raft group (docs/operate/placement.md, "PD's own members").
namespace orrery {

/// A member of PD's Raft group, as its leader sees it.
struct PdMember {
  StoreLife life;
  bool learner = false;
  bool caught_up = false;  ///< True if the member responds and its log is close to the leader's.
  bool leads = false;
};

/// One change of PD's voters, or the removal of a learner. A new member first catches up as a learner, and then
/// replaces `leaving` in one step.
struct PdMemberChange {
  std::optional<StoreLife> coming = std::nullopt;
  StoreId leaving = {};  ///< The member to remove; an invalid id if none leaves.
  /// True if only a learner leaves. It may belong to a change that an operator has under way, so the caller should
  /// wait.
  bool is_cleanup = false;
  std::string reason = {};  ///< The explanation that is logged.

  friend bool operator==(const PdMemberChange&, const PdMemberChange&) = default;
};

/// Returns the next change towards `wanted` voters on stores that are in service and in different failure domains;
/// nullopt if none is needed or safe now. It keeps no state, so a new leader continues from the members that it finds.
/// It never reduces the voters below `wanted`, and leaves alone members that are not stores. Requires: the group is not
/// in a joint configuration; wanted > 0. Pure.
std::optional<PdMemberChange> PlanPdMembers(const ClusterView& view, const std::vector<PdMember>& members,
                                            uint32_t wanted);

}  // namespace orrery
