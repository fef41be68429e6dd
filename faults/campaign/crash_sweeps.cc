#include "faults/campaign/crash_sweeps.h"

#include <fmt/core.h>

#include <algorithm>
#include <string_view>
#include <tuple>

#include "runtime/base/assert.h"
#include "sim/exit_codes.h"

namespace orrery::faults {
namespace {

/// A seed has no steps if it hit the probe only before the faults began. A procedure keeps its turn after so many such
/// seeds, but no more, because some probes are hit only by clients.
constexpr uint64_t kSeedsWithoutStepsMax = 3;

/// These families of probes count what the simulator or a client does. A mutant's marker must not lead to its bug.
bool CanBeginProcedure(std::string_view probe) {
  constexpr std::string_view kOthers[] = {"client.", "error.", "faults.", "mutant.", "size.", "timeout.", "workload."};
  return std::ranges::none_of(kOthers, [probe](std::string_view family) { return probe.starts_with(family); });
}

/// A scenario that is written without crashes gets none, because it is about other faults.
bool CanBeSwept(const SeedResult& seed) {
  return seed.ok() && (seed.faults.contains("process_kill") || seed.faults.contains("power_loss"));
}

void CallDifferent(SeedResult& result) {
  result.words = fmt::format("the run with --crash-at {} differs from its seed before any crash of its own\n{}",
                             result.crash_at, result.words);
  result.exit_code = static_cast<int>(sim::ExitCode::kNondeterminism);
  result.outcome = result.signature = "nondeterminism";
}

}  // namespace

void CrashSweeps::Resume(SweepTally earlier) {
  tally_ = std::move(earlier);
  std::erase_if(tally_.procedures, [](const auto& entry) { return entry.second.empty(); });
  for (const auto& [probe, crashes] : tally_.procedures) procedures_[probe].sweeps = std::ranges::min(crashes);
  std::erase_if(tally_.failures, [this](const std::string& line) {
    const SeedResult result = ParseResultLine(line).value();  // ReadShardRecord has checked it.
    if (IsCutOff(result)) return true;
    failed_.emplace(result.scenario, result.seed);
    return false;
  });
}

void CrashSweeps::Learn(const SeedResult& seed) {
  if (!seed.finished() || !seed.probes_during_faults) return;
  ++seeds_;
  seed_seconds_ += seed.spent_seconds;
  const bool can_be_swept = CanBeSwept(seed);
  for (const auto& [probe, hits] : *seed.probes_during_faults) {
    if (!CanBeginProcedure(probe)) continue;
    Procedure& procedure = procedures_[probe];
    ++procedure.seeds;
    std::optional<Seed>& cheapest = procedure.cheapest;
    if (cheapest && failed_.contains(cheapest->name)) cheapest.reset();
    if (!can_be_swept || (cheapest && cheapest->cpu_seconds <= seed.cpu_seconds)) continue;
    cheapest = {{seed.scenario, seed.seed}, seed.fingerprint, seed.cpu_seconds};
  }
}

std::optional<SeedJob> CrashSweeps::Take() {
  double promised = tally_.spent_seconds;
  Sweep* next = nullptr;
  for (auto& [name, sweep] : sweeps_) {
    if (sweep.is_running) promised += sweep.seed.cpu_seconds;
    if (!sweep.is_running) next = &sweep;
  }
  if (promised >= kCpuShare * seed_seconds_) return std::nullopt;
  if (next == nullptr) next = BeginSweep();
  if (next == nullptr) return std::nullopt;
  next->is_running = true;
  return SeedJob{.scenario = next->seed.name.first,
                 .seed = next->seed.name.second,
                 .purpose = SeedJob::Purpose::kSweep,
                 .crash_at = fmt::format("{}:{}", next->probe, next->waiting.front())};
}

/// Procedures that were swept least often come first, and of those the rarest.
CrashSweeps::Sweep* CrashSweeps::BeginSweep() {
  const auto rank = [](const Procedure& one) { return std::tuple(one.sweeps, one.seeds, one.cheapest->cpu_seconds); };
  auto best = procedures_.end();
  for (auto place = procedures_.begin(); place != procedures_.end(); ++place) {
    const std::optional<Seed>& seed = place->second.cheapest;
    if (!seed || !IsRare(place->second) || sweeps_.contains(seed->name) || failed_.contains(seed->name)) continue;
    if (best == procedures_.end() || rank(place->second) < rank(best->second)) best = place;
  }
  if (best == procedures_.end()) return nullptr;
  ++best->second.sweeps;
  const Seed seed = *std::exchange(best->second.cheapest, std::nullopt);
  return &(sweeps_[seed.name] = {.seed = seed, .probe = best->first});
}

/// Queues the steps that were interrupted least often. Two probes of a seed may share steps, which need only one run.
void CrashSweeps::ChooseSteps(Sweep& sweep) {
  if (sweep.steps.empty()) {
    Procedure& procedure = procedures_.at(sweep.probe);
    if (++procedure.seeds_without_steps <= kSeedsWithoutStepsMax) --procedure.sweeps;
    return;
  }
  std::vector<uint64_t>& crashes = tally_.procedures[sweep.probe];
  crashes.resize(std::max(crashes.size(), sweep.steps.size()));
  const uint64_t least =
      *std::min_element(crashes.begin(), crashes.begin() + static_cast<ptrdiff_t>(sweep.steps.size()));
  for (size_t i = 0; i < sweep.steps.size(); ++i) {
    if (crashes[i] != least) continue;
    if (crashed_.contains(sweep.steps[i])) {
      ++crashes[i];
    } else {
      sweep.waiting.push_back(i + 1);
    }
  }
}

void CrashSweeps::Done(SeedRunner::Finished& run) {
  SeedResult& result = run.result;
  const SeedName name(run.job.scenario, run.job.seed);
  Sweep& sweep = sweeps_.at(name);
  ORRERY_ASSERT(sweep.is_running);
  sweep.is_running = false;
  const uint64_t step = sweep.waiting.front();
  sweep.waiting.pop_front();
  ++tally_.runs;
  tally_.spent_seconds += result.spent_seconds;
  if (result.finished()) {
    const std::vector<std::string> prefix(sweep.steps.begin(), sweep.steps.begin() + static_cast<ptrdiff_t>(step));
    if (step == 0 ? result.fingerprint != sweep.seed.fingerprint : result.procedure_steps != prefix) {
      CallDifferent(result);
    } else if (step == 0) {
      sweep.steps = result.procedure_steps;
      ChooseSteps(sweep);
    } else {
      ++tally_.procedures.at(sweep.probe).at(step - 1);
      crashed_.insert(prefix.back());
    }
  }
  if (!result.ok()) {
    failed_.insert(name);
    tally_.failures.push_back(ToResultLine(result, ""));
  }
  if (!result.ok() || sweep.waiting.empty()) sweeps_.erase(name);
}

SweepTally CrashSweeps::Tally() const {
  SweepTally tally = tally_;
  for (const auto& [probe, procedure] : procedures_) {
    if (IsRare(procedure)) tally.procedures.try_emplace(probe);
  }
  return tally;
}

}  // namespace orrery::faults
