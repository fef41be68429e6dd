#pragma once

#include <array>
#include <cstdint>
#include <set>

#include "runtime/base/bytes.h"
#include "runtime/base/ids.h"

/// A round of the planner runs on the event loop, so its work is bounded. It is counted in steps instead of timed, so
/// that it is deterministic. Looking at a store or at an index entry is one step.
namespace orrery {

/// Looking a region up and judging it, which mostly waits for memory.
constexpr uint64_t kStepsPerRegion = 64;
constexpr uint64_t kStepsPerOperator = 128;
/// After so many steps a rule starts no further search in this round.
constexpr uint64_t kStepsPerRule = 500'000;

/// Why a region may need a repair. The most urgent first.
enum class Need : uint8_t {
  kReplicas,  ///< It has too few or too many, a learner, or one that is down or gone.
  kDrain,     ///< It has a replica on a store that must be emptied.
  kSpread,    ///< Its replicas stand too close together.
};
constexpr std::array<Need, 3> kNeeds = {Need::kReplicas, Need::kDrain, Need::kSpread};

/// Where the searches that a round could not finish go on in the next one. Empty: all start from the beginning. Any
/// value is safe with any view.
struct PlanBookmark {
  std::array<RegionId, kNeeds.size()> repaired_to{};  ///< By Need: the last region that was looked at.
  std::set<StoreId> balanced;                         ///< Stores that had no replica to give.
  Bytes merge_from;                                   ///< The key at which the search for merges goes on.
  std::set<Bytes> merging;                            ///< The first keys of pairs that are being brought together.

  friend bool operator==(const PlanBookmark&, const PlanBookmark&) = default;
};

}  // namespace orrery
