#pragma once

#include <cstdint>
#include <optional>

#include "pd/member_plan.h"
#include "runtime/base/ids.h"
#include "runtime/base/time.h"
#include "runtime/fiber/task.h"

namespace orrery {

class PdLeader;
class Store;
class VersionGate;
struct Runtime;

/// Changes the placement driver's own members as PlanPdMembers says, one change at a time, while this process leads it.
/// Owned by the node.
class PdMemberKeeper {
 public:
  /// The references outlive it.
  struct Parts {
    Runtime& runtime;
    Store& store;
    const PdLeader& leader;
    VersionGate& gate;
    uint32_t wanted;  ///< PlacementConfig::pd_members; not 0.
  };

  /// Begins to watch. Does not suspend.
  explicit PdMemberKeeper(const Parts& parts);

 private:
  void Look();

  const Parts parts_;
  LogIndex members_since_;  ///< Peer::conf_since() at the last look,
  Instant unchanged_from_;  ///< and when this leader first saw that.
  std::optional<PdMemberChange> logged_;
  Task loop_;
};

}  // namespace orrery
