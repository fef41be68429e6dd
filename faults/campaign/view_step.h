#pragma once

#include <functional>
#include <string>
#include <vector>

#include "faults/campaign/groups.h"
#include "faults/campaign/seed_runner.h"

/// Produces a failure's page or capsule by running it once more. Both steps write into `options.folder`, and take the
/// first dozen of `groups`, which are those of `results`. `say` gets lines for the user; `stop` is polled often. They
/// block.
namespace orrery::faults {

/// Runs `view` for each kind of failure, on its shrunk capsule, its recording or else its cheapest seed. Seeds that
/// were cut off get no page.
void WriteFailurePages(const SeedRunnerOptions& options, const std::vector<SeedResult>& results,
                       const std::vector<FailureGroup>& groups, const std::function<void(const std::string&)>& say,
                       const std::function<bool()>& stop);

/// Records the cheapest seed of each group of which nothing was shrunk, if a capsule can show its failure.
void WriteWholeCapsules(const SeedRunnerOptions& options, const std::vector<SeedResult>& results,
                        const std::vector<FailureGroup>& groups, const std::function<void(const std::string&)>& say,
                        const std::function<bool()>& stop);

}  // namespace orrery::faults
