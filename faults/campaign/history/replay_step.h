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

/// A shard replays at most so many examples of failures that are gone, each once.
constexpr size_t kGoneReplaysMax = 100;

/// Which of the history's failures one call replays.
struct ReplayPart {
  bool gone = false;  ///< The failures that are gone, instead of all others.
  uint64_t shard = 0;
  uint32_t jobs = 1;  ///< The number of processes.
};

/// Replays that part. The replays of an example end with the first that fails. A capsule that cannot be read any more
/// is replaced by its seed. When `stop` says so, what is left stays unfinished; of failures that are gone it is left
/// out, and comes first in the next run. Errors: those of SeedRunner. Blocks.
Result<std::vector<ExampleReplay>> ReplayFailures(const CampaignHistory& history, const CampaignSetup& setup,
                                                  ReplayPart part, const SeedRunnerOptions& options,
                                                  const std::function<bool()>& stop);

}  // namespace orrery::faults
