#include "faults/campaign/view_step.h"

#include <fmt/core.h>

#include <filesystem>

#include "faults/campaign/follow_up.h"
#include "faults/campaign/shrink_step.h"

namespace orrery::faults {
namespace {

/// Each file costs a slow run, and one fault in the product can have hundreds of signatures.
constexpr size_t kFilesMax = 12;

/// Runs orrery-sim with `words` on the file `input`, or on the result's own run if that is empty.
Status RunOnceMore(const SeedRunnerOptions& options, std::vector<std::string> words, const SeedResult& result,
                   const std::string& input, int exit_code, const std::function<bool()>& stop) {
  words.insert(words.begin(), options.program);
  const auto source = input.empty() ? SourceOf(result, options.scenario_folder, options.folder) : std::vector{input};
  words.insert(words.end(), source.begin(), source.end());
  WorkerLimits limits = options.limits;
  limits.cpu_seconds *= 3;  // A traced run is slower than the one that kept to the limits.
  limits.wall_seconds *= 3;
  ORRERY_ASSIGN_OR_RETURN(const WorkerResult worker, RunChild(words, limits, stop));
  if (worker.signal != 0) return Status(StatusCode::kIoError, fmt::format("ended by signal {}", worker.signal));
  if (worker.exit_code == exit_code) return Status::Ok();
  return Status(StatusCode::kIoError, fmt::format("exit {} {}", worker.exit_code, worker.errors));
}

std::string PathStemOf(const SeedRunnerOptions& options, const SeedResult& result) {
  return options.folder + "/" + FileStemOf(result.scenario, result.seed);
}

}  // namespace

void WriteFailurePages(const SeedRunnerOptions& options, const std::vector<SeedResult>& results,
                       const std::vector<FailureGroup>& groups, const std::function<void(const std::string&)>& say,
                       const std::function<bool()>& stop) {
  size_t tried = 0;
  for (const FailureGroup& group : groups) {
    for (const FailureKind& kind : group.kinds) {
      const SeedResult& cheapest = results[kind.seeds.front()];
      if (!cheapest.finished() || stop() || ++tried > kFilesMax) continue;
      const std::string stem = PathStemOf(options, cheapest);
      const std::string path = stem + kPageEnding;
      const std::string input = options.command.empty() ? kind.capsule : stem + kRecordingEnding;
      const Status status = RunOnceMore(options, {"view", "--out", path}, cheapest, input, 0, stop);
      say(fmt::format("{} seed {} {}\n", cheapest.scenario, cheapest.seed,
                      status.ok() ? "is shown in " + path : "has no page: " + status.ToString()));
    }
  }
}

void WriteWholeCapsules(const SeedRunnerOptions& options, const std::vector<SeedResult>& results,
                        const std::vector<FailureGroup>& groups, const std::function<void(const std::string&)>& say,
                        const std::function<bool()>& stop) {
  size_t tried = 0;
  for (const FailureGroup& group : groups) {
    const SeedResult& cheapest = results[group.seeds.front()];
    const bool has_capsule = !group.kinds.front().capsule.empty() || !cheapest.crash_at.empty();
    if (has_capsule || !CanBeShrunk(cheapest) || stop() || ++tried > kFilesMax) continue;
    const std::string path = PathStemOf(options, cheapest) + kWholeCapsuleEnding;
    const Status status = RunOnceMore(options, {"run", "--capsule", path}, cheapest, "", cheapest.exit_code, stop);
    if (status.ok()) continue;
    std::error_code ignored;
    std::filesystem::remove(path, ignored);
    say(fmt::format("{} seed {} has no capsule: {}\n", cheapest.scenario, cheapest.seed, status.ToString()));
  }
}

}  // namespace orrery::faults
