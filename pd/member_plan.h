#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "pd/cluster_view.h"

/// Which processes hold the placement driver itself (docs/operate/placement.md, "PD's own members").
namespace orrery {

/// A member of the placement driver's Raft group, as its leader sees it.
struct PdMember {
  StoreLife life;
  bool learner = false;
  bool caught_up = false;  ///< It answers, and follows the log closely.
  bool leads = false;
};

/// One change of the voters, or the removal of a learner. A newcomer catches up as a learner first, and then takes the
/// place of `leaving` in one step.
struct PdMemberChange {
  std::optional<StoreLife> coming = std::nullopt;
  StoreId leaving = {};  ///< Invalid: nobody.
  /// Only a learner leaves. It may belong to a change that an operator has under way, so the caller should wait.
  bool is_cleanup = false;
  std::string reason = {};  ///< For the log.

  friend bool operator==(const PdMemberChange&, const PdMemberChange&) = default;
};

/// The next change towards `wanted` voters on stores that are in service and stand far apart; nullopt if none is needed
/// or safe now. It keeps no state, so a new leader continues from the members that it finds. It never takes the voters
/// below `wanted`, and leaves members that are no stores alone. Requires: the group is not in a joint configuration;
/// wanted > 0. Pure.
std::optional<PdMemberChange> PlanPdMembers(const ClusterView& view, const std::vector<PdMember>& members,
                                            uint32_t wanted);

}  // namespace orrery
