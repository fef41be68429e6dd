#pragma once

#include <chrono>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "faults/campaign/seed_result.h"
#include "faults/process/worker_pool.h"

namespace orrery::faults {

/// How seeds are run.
struct SeedRunnerOptions {
  std::string program;  ///< An orrery-sim.
  std::string scenario_folder;
  uint64_t double_run_every = 0;  ///< As in CampaignOptions.
  WorkerLimits limits;
  std::vector<std::string> command;  ///< If not empty, each seed runs this under `serve`.
  std::string folder;                ///< Gets the files of served seeds and of sweeps that fail; empty: none.
};

/// One seed to run.
struct SeedJob {
  enum class Purpose : uint8_t {
    kFresh,   ///< A failure is confirmed by a second run, except under `serve`, where it need not recur.
    kCanary,  ///< It is run once: it has to fail.
    kReplay,  ///< It failed in an earlier campaign, and is not confirmed again.
    kSweep,   ///< A run of CrashSweeps. A failure is confirmed by a second run, which records its capsule.
  };

  std::string scenario;
  uint64_t seed = 0;
  Purpose purpose = Purpose::kFresh;
  bool double_run = false;  ///< Even if it is not among those that `double_run_every` chooses.
  std::string capsule;      ///< If not empty, this file is replayed instead of the seed, under `salt`.
  uint64_t salt = 0;
  std::string crash_at;  ///< For `run --crash-at`; empty: none.
  size_t tag = 0;        ///< The caller's own.
};

/// Runs seeds as child processes: each once, or twice if double runs are wanted or the first failed, the second at once
/// after the first. A run of any purpose that was cut off is repeated once.
class SeedRunner {
 public:
  struct Finished {
    SeedJob job;
    SeedResult result;
    std::string report;  ///< What the run printed: ToResultLine().
  };

  explicit SeedRunner(SeedRunnerOptions options) : options_(std::move(options)) {}

  /// kIoError if the process could not be started.
  Status Begin(SeedJob job);
  size_t running() const { return tasks_.size(); }
  /// The next seed that is done, or nothing if none was done within `patience` or a signal came. kIoError if a second
  /// run could not be started; kInvalidArgument if `serve` cannot start the user's command; SystemError() if its output
  /// cannot be kept.
  Result<std::optional<Finished>> WaitAny(std::chrono::milliseconds patience);
  /// Kills what runs: those seeds were never begun.
  void KillAll();

 private:
  struct Task {
    SeedJob job;
    std::optional<Finished> first;
  };

  std::vector<std::string> ArgumentsOf(const SeedJob& job) const;
  /// The path of a served seed's files, without an ending.
  std::string FilesOf(const SeedJob& job) const;
  Status Start(Task task);
  Result<std::optional<Finished>> FinishServed(SeedJob job, const WorkerResult& worker) const;

  SeedRunnerOptions options_;
  WorkerPool pool_;
  std::map<WorkerPool::Ticket, Task> tasks_;
};

}  // namespace orrery::faults
