#pragma once

#include <cstdint>
#include <optional>

#include "pd/plan/member_plan.h"
#include "runtime/base/ids.h"
#include "runtime/base/time.h"
#include "runtime/fiber/task.h"

namespace orrery {

class PdLeader;
class Store;
class VersionGate;
struct PlacementConfig;
struct Runtime;

/// Changes PD's own membership as PlanPdMembers decides, one change at a time, while this process leads PD. Owned by
/// the node.
class PdMemberKeeper {
 public:
  /// The dependencies, which must outlive this object.
  struct Parts {
    Runtime& runtime;
    Store& store;
    const PdLeader& leader;
    VersionGate& gate;
    const PlacementConfig& placement;  ///< Says how many members PD should have, which may change.
  };

  /// Starts the background task. Does not suspend.
  explicit PdMemberKeeper(const Parts& parts);

 private:
  void Poll();

  const Parts parts_;
  LogIndex members_since_;  ///< The value of Peer::conf_since() at the last check.
  Instant unchanged_from_;  ///< When this leader first saw the current membership.
  std::optional<PdMemberChange> logged_;
  Task loop_;
};

}  // namespace orrery
