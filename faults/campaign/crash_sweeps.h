#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "faults/campaign/seed_result.h"
#include "faults/campaign/seed_runner.h"
#include "faults/campaign/sweep_tally.h"

namespace orrery::faults {

/// Chooses the seeds that a campaign runs again with a crash at each step of a rare procedure
/// (docs/simulate/campaigns.md). A sweep first runs its seed without a crash, to count the steps.
///
/// A seed has one run under way at most, and none after a failure. Scenario and seed therefore name a failure and its
/// files, as they do without sweeps.
class CrashSweeps {
 public:
  /// Sweeps may take this share of the seeds' CPU time. The runs that are under way when it is reached may exceed it.
  static constexpr double kCpuShare = 0.05;
  /// A procedure is rare if at most one of so many seeds has entered it.
  static constexpr uint64_t kRareOneIn = 20;

  /// Continues from what an earlier part of the campaign has done. Runs that were cut off do not count as failures.
  void Resume(SweepTally earlier);
  /// Takes note of the procedures that an ordinary seed has entered.
  void Learn(const SeedResult& seed);
  /// The next run. Nothing if the share of CPU time is spent, or no procedure is at hand.
  std::optional<SeedJob> Take();
  /// A run from Take() has ended. If it differed from its seed before its crash, its result becomes nondeterminism.
  void Done(SeedRunner::Finished& run);
  SweepTally Tally() const;

 private:
  using SeedName = std::pair<std::string, uint64_t>;

  struct Seed {
    SeedName name;
    std::string fingerprint;
    double cpu_seconds = 0;
  };
  struct Procedure {
    uint64_t seeds = 0;  ///< That have entered it.
    uint64_t sweeps = 0;
    uint64_t seeds_without_steps = 0;
    std::optional<Seed> cheapest;  ///< Of those that can be swept and have ended since its last sweep began.
  };
  struct Sweep {
    Seed seed;
    std::string probe;
    std::deque<uint64_t> waiting = {0};  ///< Numbers of steps. The first is under way if `is_running`.
    std::vector<std::string> steps;      ///< As SeedResult has them, from the run without a crash.
    bool is_running = false;
  };

  bool IsRare(const Procedure& procedure) const { return procedure.seeds * kRareOneIn <= seeds_; }
  /// Null if there is no rare procedure with a seed that is free.
  Sweep* BeginSweep();
  void ChooseSteps(Sweep& sweep);

  uint64_t seeds_ = 0;
  double seed_seconds_ = 0;
  std::map<std::string, Procedure> procedures_;  ///< By probe.
  std::map<SeedName, Sweep> sweeps_;
  std::set<SeedName> failed_;
  std::set<std::string> crashed_;  ///< The fingerprints at which runs have crashed.
  SweepTally tally_;
};

}  // namespace orrery::faults
