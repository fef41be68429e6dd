#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "faults/scenario/scenario.h"

namespace orrery::faults {

/// The small, dense run that `seed` draws from a scenario with a Generation:
///
///   - a few of its workloads, on at most eight keys each and with short pauses
///   - a past: operator actions and failures of any kind, one after the other; a failure may outlast the later steps
///   - then splits, merges and transfers about twice a second, and a few of its faults, frequent and short; in most
///     runs one of them is aimed at a moment
///   - in some runs one more fault, once, that lasts until the safety phase ends, which is then longer than every
///     client's timeout
///
/// The result has no Generation and no dimensions. Pure. Requires: a Generation, and a workload.
Scenario Generate(const Scenario& pool, uint64_t seed);

/// What that run is made of: the names of its workloads and kinds of faults, sorted. Same requirements.
std::vector<std::string> IngredientsOf(const Scenario& pool, uint64_t seed);

}  // namespace orrery::faults
