#pragma once

#include <array>
#include <cstdint>
#include <set>

#include "runtime/base/bytes.h"
#include "runtime/base/ids.h"

/// A round of the planner runs on the event loop, so its work is bounded. The work is counted in steps instead of
/// timed, so that it is deterministic. Examining a store or an index entry is one step.
namespace orrery {

/// The cost in steps of looking up and checking one region, which is mostly memory latency.
constexpr uint64_t kStepsPerRegion = 64;
constexpr uint64_t kStepsPerOperator = 128;
/// A planning rule that has spent this many steps starts no further search in the same round.
constexpr uint64_t kStepsPerRule = 500'000;

/// The reasons for which a region may need a repair, the most urgent first.
enum class Need : uint8_t {
  kReplicas,  ///< The region has too few or too many replicas, a learner, or a replica that is down or gone.
  kDrain,     ///< The region has a replica on a store that must be emptied.
  kSpread,    ///< The region's replicas share too many failure domains, or are on different shards.
};
constexpr std::array<Need, 3> kNeeds = {Need::kReplicas, Need::kDrain, Need::kSpread};

/// The positions at which the planner's unfinished searches resume in the next round. With the default value, all start
/// from the beginning. Any value is safe with any view.
struct PlanBookmark {
  std::array<RegionId, kNeeds.size()> repaired_to{};  ///< The last region that was examined, for each Need.
  std::set<StoreId> balanced;                         ///< The stores that were found to have no replica to give away.
  Bytes merge_from;                                   ///< The key at which the search for merges resumes.
  /// The first keys of the pairs of regions that are being merged, or moved to the same stores for a merge.
  std::set<Bytes> merging;

  friend bool operator==(const PlanBookmark&, const PlanBookmark&) = default;
};

}  // namespace orrery
