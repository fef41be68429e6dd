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

/// What a replica keeps in memory about splits that are not settled, as their parent or as a child.
struct SplitProgress {
  /// The region that this one was split off. It is invalid if the store started after that split was settled.
  RegionId parent;
  /// The index of a split of this region whose commit a majority is known to have stored, or zero.
  LogIndex known_to_majority;
  /// The ticks since this region's last split was applied or loaded, or zero once that is settled.
  uint32_t unsettled_ticks = 0;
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
