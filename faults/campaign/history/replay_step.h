#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <vector>

#include "faults/campaign/history/history.h"
#include "faults/campaign/history/run_record.h"
#include "faults/campaign/seed_runner.h"
#include "faults/campaign/shard.h"
#include "runtime/base/status.h"

namespace orrery::faults {

/// A capsule is replayed unchanged, and then with this many different salts.
constexpr uint64_t kReplaySalts = 20;

/// Replays this shard's part of the history's failures that are not gone, in `jobs` processes. The replays of an
/// example end with the first that fails. A capsule that cannot be read any more is replaced by its seed. When `stop`
/// says so, what is left stays unfinished. Errors: those of SeedRunner. Blocks.
Result<std::vector<ExampleReplay>> ReplayFailures(const CampaignHistory& history, const CampaignSetup& setup,
                                                  uint64_t shard, const SeedRunnerOptions& options, uint32_t jobs,
                                                  const std::function<bool()>& stop);

}  // namespace orrery::faults
