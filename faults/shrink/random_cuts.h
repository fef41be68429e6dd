#pragma once

#include <span>
#include <string_view>

#include "faults/capsule/capsule.h"
#include "runtime/base/random.h"

namespace orrery::faults {

/// The stages of a SeedSearch, in order. A stage also uses the cuts of the stages before it.
enum class CutStage { kWorkloads, kScenario, kEntries };

/// The parameters of one application of a RandomCut.
struct CutRequest {
  double keep = 0;           ///< The share to keep, from 0 to below 1.
  Random random;             ///< Selects what is kept.
  std::string_view accused;  ///< The name of a workload that must stay; may be empty.
};

/// One way to make a capsule smaller at random.
struct RandomCut {
  std::string_view name;  ///< For the progress line and the summary.
  CutStage stage;
  /// Pure. The result may be invalid, or no smaller.
  Capsule (*apply)(const Capsule&, CutRequest);
};
std::span<const RandomCut> RandomCuts();

/// How far a reseeded run is from the original. Nearer ones keep more of what the failure may depend on.
enum class Reseeding {
  kNone,
  kTiming,   ///< Other latencies and fiber order; election timeouts and the draws of buggify stay.
  kBuggify,  ///< As kTiming, and buggify sites fire at other visits.
  kTargets,  ///< As kBuggify, and faults move slightly and may hit other regions.
  kSeed,     ///< Another seed, and faults move slightly.
};
constexpr size_t kReseedings = 5;

/// The same scenario, faults and operations in another run, selected by `random`.
Capsule Reseeded(const Capsule& capsule, Reseeding reseeding, Random random);

}  // namespace orrery::faults
