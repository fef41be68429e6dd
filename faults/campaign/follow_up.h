#pragma once

#include <functional>
#include <string>
#include <vector>

#include "faults/campaign/seed_result.h"
#include "faults/process/worker_pool.h"
#include "runtime/base/status.h"

// What the steps that follow up on a failure share: shrinking it, and writing its page.
namespace orrery::faults {

/// To its end, or until it is killed at a limit. When `stop` says so the child is asked to end, so that it ends its
/// own children; one that does not is killed. Then kCancelled. Blocks.
Result<WorkerResult> RunChild(const std::vector<std::string>& command, const WorkerLimits& limits,
                              const std::function<bool()>& stop);

/// "SCENARIO-SEED": the name of a seed's files in the results, without an extension.
std::string FileStemOf(const SeedResult& result);

}  // namespace orrery::faults
