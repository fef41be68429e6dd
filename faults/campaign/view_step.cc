#include "faults/campaign/view_step.h"

#include <fmt/core.h>

#include "faults/campaign/follow_up.h"

namespace orrery::faults {
namespace {

/// Each page costs a traced run, and one fault in the product can have hundreds of signatures.
constexpr size_t kPagesMax = 12;

Status RunView(const std::string& program, const CampaignOptions& options, const SeedResult& result,
               const std::string& capsule, const std::string& path, const std::function<bool()>& stop) {
  std::vector<std::string> command = {program, "view", "--out", path};
  if (capsule.empty()) {
    command.insert(command.end(), {"--scenario", result.scenario, "--scenarios-dir", options.scenario_folder, "--seed",
                                   std::to_string(result.seed)});
  } else {
    command.push_back(capsule);
  }
  WorkerLimits limits = options.limits;
  limits.cpu_seconds *= 3;  // A traced run is slower than the one that kept to the limits.
  limits.wall_seconds *= 3;
  ORRERY_ASSIGN_OR_RETURN(const WorkerResult worker, RunChild(command, limits, stop));
  if (worker.signal != 0) return Status(StatusCode::kIoError, fmt::format("view ended by signal {}", worker.signal));
  return worker.exit_code == 0 ? Status::Ok() : Status(StatusCode::kIoError, worker.errors);
}

}  // namespace

void WriteFailurePages(const std::string& program, const CampaignOptions& options, CampaignSummary& summary,
                       const std::function<void(const std::string&)>& say, const std::function<bool()>& stop) {
  size_t tried = 0;
  for (FailureGroup& group : summary.groups) {
    for (FailureKind& kind : group.kinds) {
      const SeedResult& cheapest = summary.results[kind.seeds.front()];
      if (!cheapest.finished() || stop() || ++tried > kPagesMax) continue;
      const std::string page = FileStemOf(cheapest) + ".html";
      const std::string path = options.out + "/" + page;
      const Status status = RunView(program, options, cheapest, kind.capsule, path, stop);
      if (status.ok()) kind.page = page;
      say(fmt::format("{} seed {} {}\n", cheapest.scenario, cheapest.seed,
                      status.ok() ? "is shown in " + path : "has no page: " + status.ToString()));
    }
  }
}

}  // namespace orrery::faults
