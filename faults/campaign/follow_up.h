#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <vector>

#include "faults/campaign/seed_result.h"
#include "faults/process/worker_pool.h"
#include "runtime/base/status.h"

// Helpers for the steps that follow up on a failure: shrinking it, recording it, and writing its page.
namespace orrery::faults {

/// To its end, or until it is killed at a limit. When `stop` says so the child is asked to end, so that it ends its
/// own children; one that does not is killed. Then kCancelled. Blocks.
Result<WorkerResult> RunChild(const std::vector<std::string>& command, const WorkerLimits& limits,
                              const std::function<bool()>& stop);

/// "SCENARIO-SEED": the name of a seed's files in the results, without an ending.
std::string FileStemOf(const std::string& scenario, uint64_t seed);

/// The arguments that name a failure's run to `shrink` or `view`: its seed or, for a sweep, its capsule in `folder`.
std::vector<std::string> SourceOf(const SeedResult& result, const std::string& scenario_folder,
                                  const std::string& folder);

constexpr const char* kCapsuleEnding = ".capsule";             ///< A shrunk run.
constexpr const char* kWholeCapsuleEnding = ".whole.capsule";  ///< A run that was not shrunk.
constexpr const char* kPageEnding = ".html";
constexpr const char* kRecordingEnding = ".recording";  ///< Of a user's program under `serve`.
constexpr const char* kOutputEnding = ".log";           ///< What that program printed.

}  // namespace orrery::faults
