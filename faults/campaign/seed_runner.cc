#include "faults/campaign/seed_runner.h"

#include <fmt/core.h>

#include <filesystem>

#include "faults/campaign/classify.h"
#include "faults/campaign/follow_up.h"
#include "faults/capsule/files.h"
#include "runtime/base/assert.h"
#include "runtime/base/random.h"

namespace orrery::faults {
namespace {

/// sim/interpose/interpose.h: two ways to place and fill memory.
constexpr const char* kFirstMemory = "ORRERY_SIM_ALLOCATOR=shuffle";
constexpr const char* kSecondMemory = "ORRERY_SIM_ALLOCATOR=never-reuse";

/// Of a user's program.
constexpr size_t kOutputBytesKept = size_t{4} << 20;
/// What `serve` exits with if it cannot start its command.
constexpr int kCommandNotStarted = 127;

}  // namespace

Status SeedRunner::Begin(SeedJob job) {
  // By a hash, because the seeds of a generated scenario are chosen at regular distances.
  const uint64_t every = job.purpose == SeedJob::Purpose::kFresh ? options_.double_run_every : 0;
  if (every != 0 && HashCombine(Hash64(job.scenario), job.seed) % every == 0) job.double_run = true;
  return Start({.job = std::move(job), .first = std::nullopt});
}

std::string SeedRunner::FilesOf(const SeedJob& job) const {
  return fmt::format("{}/{}{}", options_.folder, job.purpose == SeedJob::Purpose::kReplay ? "replay-" : "",
                     FileStemOf(job.scenario, job.seed));
}

std::vector<std::string> SeedRunner::ArgumentsOf(const SeedJob& job) const {
  if (!job.capsule.empty())
    return {options_.program, "replay", job.capsule, "--json", "--salt", std::to_string(job.salt)};
  const bool served = !options_.command.empty();
  std::vector<std::string> arguments = {options_.program,
                                        served ? "serve" : "run",
                                        "--json",
                                        "--scenario",
                                        job.scenario,
                                        "--scenarios-dir",
                                        options_.scenario_folder,
                                        "--seed",
                                        std::to_string(job.seed)};
  if (!job.crash_at.empty()) arguments.insert(arguments.end(), {"--crash-at", job.crash_at});
  if (!served) return arguments;
  arguments.insert(arguments.end(), {"--record", FilesOf(job) + kRecordingEnding, "--"});
  arguments.insert(arguments.end(), options_.command.begin(), options_.command.end());
  return arguments;
}

Status SeedRunner::Start(Task task) {
  std::vector<std::string> environment;
  // A confirmation has the other's cheaper memory: what never reuses an address holds many times as much.
  const bool never_reuse = task.first && task.job.double_run;
  if (never_reuse) {
    environment.emplace_back(kSecondMemory);
  } else if (task.first || task.job.double_run) {
    environment.emplace_back(kFirstMemory);
  }
  WorkerLimits limits = options_.limits;
  if (!options_.command.empty()) limits.tail_bytes = kOutputBytesKept;
  std::vector<std::string> arguments = ArgumentsOf(task.job);
  if (task.first && task.job.purpose == SeedJob::Purpose::kSweep && !options_.folder.empty()) {
    arguments.insert(arguments.end(), {"--capsule", FilesOf(task.job) + kWholeCapsuleEnding});
  }
  ORRERY_ASSIGN_OR_RETURN(const WorkerPool::Ticket ticket, pool_.Start(arguments, std::move(environment), limits));
  tasks_.emplace(ticket, std::move(task));
  return Status::Ok();
}

Result<std::optional<SeedRunner::Finished>> SeedRunner::FinishServed(SeedJob job, const WorkerResult& worker) const {
  SeedResult result = ClassifyServed(job.scenario, job.seed, worker, options_.limits);
  const std::string files = FilesOf(job);
  const bool not_started = result.outcome == "no-report" && worker.exit_code == kCommandNotStarted;
  std::error_code ignored;
  if (result.ok() || !result.finished()) std::filesystem::remove(files + kRecordingEnding, ignored);
  if (result.ok()) std::filesystem::remove(files + kOutputEnding, ignored);  // Of a run that was cut off.
  if (not_started) {
    std::string_view why = LastLine(worker.errors);
    if (constexpr std::string_view kSpeaker = "orrery-sim: "; why.starts_with(kSpeaker))
      why.remove_prefix(kSpeaker.size());
    return Status(StatusCode::kInvalidArgument, std::string(why));
  }
  const std::string_view report = ServedReportIn(worker.output);
  if (!result.ok()) {
    std::string output = worker.output;
    if (!report.empty()) output.erase(static_cast<size_t>(report.data() - worker.output.data()), report.size() + 1);
    ORRERY_RETURN_IF_ERROR(WriteFileAtomically(files + kOutputEnding, output + worker.errors));
  }
  return std::optional(Finished{.job = std::move(job), .result = std::move(result), .report = std::string(report)});
}

Result<std::optional<SeedRunner::Finished>> SeedRunner::WaitAny(std::chrono::milliseconds patience) {
  auto ended = pool_.WaitAny(patience);
  if (!ended) return std::optional<Finished>();
  const auto& [ticket, worker] = *ended;
  auto node = tasks_.extract(ticket);
  ORRERY_ASSERT(!node.empty());
  Task& task = node.mapped();
  const SeedJob& job = task.job;
  if (job.capsule.empty() && !options_.command.empty()) {
    ORRERY_ASSIGN_OR_RETURN(std::optional<Finished> served, FinishServed(job, worker));
    if (task.first || !IsCutOff(served->result)) return served;
    task.first = std::move(served);
    ORRERY_RETURN_IF_ERROR(Start(std::move(task)));
    return std::optional<Finished>();
  }
  SeedResult result =
      (job.capsule.empty() ? Classify : ClassifyReplay)(job.scenario, job.seed, worker, options_.limits);
  result.crash_at = job.crash_at;
  if (task.first) {
    const Standing standing = Confirm(task.first->result, result, job.double_run);
    if (standing == Standing::kSecond) task.first->report = LastLine(worker.output);
    return std::optional(std::move(*task.first));
  }
  const bool is_new = job.purpose == SeedJob::Purpose::kFresh || job.purpose == SeedJob::Purpose::kSweep;
  const bool again = job.double_run || (is_new && !result.ok()) || IsCutOff(result);
  Finished first{.job = job, .result = std::move(result), .report = std::string(LastLine(worker.output))};
  if (!again) return std::optional(std::move(first));
  task.first = std::move(first);
  ORRERY_RETURN_IF_ERROR(Start(std::move(task)));
  return std::optional<Finished>();
}

void SeedRunner::KillAll() {
  pool_.KillAll();
  for (const auto& [ticket, task] : tasks_) {
    std::error_code ignored;
    if (!options_.command.empty()) std::filesystem::remove(FilesOf(task.job) + kRecordingEnding, ignored);
  }
  tasks_.clear();
}

}  // namespace orrery::faults
