#pragma once

#include <cstdint>
#include <vector>

#include "api/region.h"
#include "runtime/base/bytes.h"
#include "runtime/base/ids.h"

namespace orrery {

using OperatorId = StrongId<struct OperatorIdTag>;

/// One action that PD requests of a region's leader. Members are named by their stores, because a region has at most
/// one on each, and only its leader assigns their peer ids.
struct Step {
  enum class Kind : uint8_t {
    kAddLearner,      ///< Adds a learner on `store`, and lets it catch up.
    kPromote,         ///< Makes `store` a voter. `instead_of`, if set, loses its vote in the same joint change.
    kRemove,          ///< Removes the replica on `store`.
    kTransferLeader,  ///< Makes `store` the leader. If `instead_of` is set, any leader other than that will do.
    kSplit,           ///< Splits the region at `keys`, or in halves if there are none.
    kMerge,           ///< Absorbs the left neighbour, whose first key is `keys[0]`. Needs cluster version 2.
  };

  Kind kind = Kind::kAddLearner;
  StoreLife store{};
  StoreLife instead_of{};
  std::vector<Bytes> keys{};
  uint64_t version = 0;  ///< For kSplit and kMerge, the epoch version of the region that is changed.

  friend bool operator==(const Step&, const Step&) = default;
};

/// PD's response to the report of a region's leader. It may arrive late or twice, so the leader does nothing unless the
/// region still has this epoch.
struct Instruction {
  RegionId region;
  RegionEpoch epoch;
  OperatorId by;
  Step step;

  friend bool operator==(const Instruction&, const Instruction&) = default;
};

}  // namespace orrery
