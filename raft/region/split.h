#pragma once

#include <vector>

#include "api/region.h"
#include "raft/core/conf_state.h"
#include "raft/region/log/region_command.h"

namespace orrery {

/// What a split makes of a region.
struct SplitResult {
  std::vector<Region> children;  ///< Without members; those follow from ChildConf.
  Region rest;                   ///< The region itself, with what it keeps.
};

/// Divides `region` as `command` says; pure, so every replica that applies the entry gets the same. kEpochNotMatch if
/// the command was made for another version; kInvalidArgument naming the key that is not inside of the region or out of
/// order, or the id that stands twice.
Result<SplitResult> SplitRegion(const Region& region, const RegionCommand& command);

/// The first configuration of a child: the parent's members, each on the same store, numbered from 1 as founders are.
/// Requires: `parent` is not joint.
raft::ConfState ChildConf(const raft::ConfState& parent);
/// Which peer of a child lives where `peer` of the parent does. Requires: `peer` is a member.
PeerId ChildPeer(const raft::ConfState& parent, PeerId peer);

}  // namespace orrery
