#include "faults/campaign/follow_up.h"

#include <fmt/core.h>

#include <algorithm>
#include <chrono>
#include <filesystem>

namespace orrery::faults {

Result<WorkerResult> RunChild(const std::vector<std::string>& command, const WorkerLimits& limits,
                              const std::function<bool()>& stop) {
  constexpr std::chrono::milliseconds kPollInterval{250};
  constexpr std::chrono::seconds kPatienceToEnd{5};
  WorkerPool pool;
  ORRERY_RETURN_IF_ERROR(pool.Start(command, {}, limits).status());
  while (!stop()) {
    if (auto ended = pool.WaitAny(kPollInterval)) return std::move(ended->second);
  }
  pool.InterruptAll();
  pool.WaitAny(kPatienceToEnd);
  return Status(StatusCode::kCancelled, "interrupted");
}

std::string FileStemOf(const std::string& scenario, uint64_t seed) {
  // All of its path: two folders may hold scenarios of one name.
  std::string name = std::filesystem::path(scenario).replace_extension().string();
  std::replace(name.begin(), name.end(), '/', '_');
  return fmt::format("{}-{}", name, seed);
}

std::vector<std::string> SourceOf(const SeedResult& result, const std::string& scenario_folder,
                                  const std::string& folder) {
  if (!result.crash_at.empty()) return {folder + "/" + FileStemOf(result.scenario, result.seed) + kWholeCapsuleEnding};
  return {"--scenario", result.scenario, "--scenarios-dir", scenario_folder, "--seed", std::to_string(result.seed)};
}

}  // namespace orrery::faults
