#pragma once

#include <cstdint>
#include <vector>

#include "api/region.h"
#include "runtime/base/bytes.h"
#include "runtime/base/ids.h"

namespace orrery {

using OperatorId = StrongId<struct OperatorIdTag>;

/// One thing that the leader of a region is told to do. Members are named by their stores: a region has at most one on
/// each, and its leader gives them their numbers.
struct Step {
  enum class Kind : uint8_t {
    kAddLearner,      ///< `store` gets a replica without a vote, and catches up.
    kPromote,         ///< It gets a vote; `instead_of`, if any, loses its own in the same joint change.
    kRemove,          ///< Its replica goes.
    kTransferLeader,  ///< It leads. If `instead_of` is given, anybody else than that will do.
    kSplit,           ///< The region is split at `keys`; without keys, in halves.
    kMerge,           ///< It absorbs its left neighbour, which begins at the only key. Needs cluster version 2.
  };

  Kind kind = Kind::kAddLearner;
  StoreLife store{};
  StoreLife instead_of{};
  std::vector<Bytes> keys{};
  uint64_t version = 0;  ///< kSplit and kMerge: the version of the region that is changed.

  friend bool operator==(const Step&, const Step&) = default;
};

/// What the leader of a region is told, in answer to its report. It may arrive late and twice: the leader does nothing
/// unless the region still has this epoch.
struct Instruction {
  RegionId region;
  RegionEpoch epoch;
  OperatorId by;
  Step step;

  friend bool operator==(const Instruction&, const Instruction&) = default;
};

}  // namespace orrery
