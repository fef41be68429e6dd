#include "faults/campaign/crash_sweeps.h"

#include <doctest/doctest.h>

#include <functional>

#include "faults/campaign/report/summary.h"

namespace orrery::faults {
namespace {

using Lines = std::vector<std::string>;

/// A campaign whose runs take one CPU second each, and whose procedures have three steps.
struct SweepLab {
  void AddSeeds(uint64_t count, const Lines& probes = {}, const std::string& fault = "process_kill") {
    for (uint64_t i = 0; i < count; ++i) {
      SeedResult seed{.scenario = "s", .seed = ++seeds, .fingerprint = "end", .spent_seconds = 1, .cpu_seconds = 1};
      seed.faults[fault] = 1;
      seed.probes_during_faults = {{"usual", 1}};
      for (const std::string& probe : probes) (*seed.probes_during_faults)[probe] = 1;
      sweeps.Learn(seed);
    }
  }

  /// Runs all that is given out, and returns "SEED PROBE:STEP" for each run.
  Lines Run(const std::function<void(SeedResult&)>& change = [](SeedResult&) {}) {
    Lines runs;
    while (const std::optional<SeedJob> job = sweeps.Take()) {
      const std::string seed = std::to_string(job->seed);
      runs.push_back(seed + " " + job->crash_at);
      SeedResult result{.scenario = "s", .seed = job->seed, .fingerprint = "end", .spent_seconds = 1};
      result.crash_at = job->crash_at;
      result.procedure_steps = {seed + "a", seed + "b", seed + "c"};
      if (job->crash_at.back() != '0') result.procedure_steps.resize(static_cast<size_t>(job->crash_at.back() - '0'));
      change(result);
      SeedRunner::Finished finished{.job = *job, .result = result};
      sweeps.Done(finished);
    }
    return runs;
  }

  CrashSweeps sweeps;
  uint64_t seeds = 0;
};

TEST_CASE("Sweeps: every step of the rarest procedure comes first, within a twentieth of the time") {
  SweepLab lab;
  lab.AddSeeds(2, {"rare"});
  lab.AddSeeds(1, {"rarest", "mutant.reached"});
  lab.AddSeeds(1, {"without.crashes"}, "pause");
  CHECK(lab.Run().empty());
  lab.AddSeeds(95);
  CHECK(lab.Run() == Lines{"3 rarest:0", "3 rarest:1", "3 rarest:2", "3 rarest:3", "1 rare:0"});
  lab.AddSeeds(1, {"rarest"});
  lab.AddSeeds(1, {"late"});
  lab.AddSeeds(1000);
  CHECK(lab.Run() == Lines{"1 rare:1", "1 rare:2", "1 rare:3", "101 late:0", "101 late:1", "101 late:2", "101 late:3",
                           "100 rarest:0", "100 rarest:1", "100 rarest:2", "100 rarest:3"});
  CHECK(lab.sweeps.Tally().procedures.at("rarest") == std::vector<uint64_t>{2, 2, 2});
}

TEST_CASE("Sweeps: steps that two probes share are run once, and a seed has one run under way") {
  SweepLab lab;
  lab.AddSeeds(1, {"a", "b"});
  lab.AddSeeds(1000);
  SweepLab parallel = lab;
  CHECK(parallel.sweeps.Take().has_value());
  CHECK(!parallel.sweeps.Take().has_value());
  CHECK(lab.Run() == Lines{"1 a:0", "1 a:1", "1 a:2", "1 a:3", "1 b:0"});
  CHECK(lab.sweeps.Tally().procedures.at("b") == std::vector<uint64_t>{1, 1, 1});
}

TEST_CASE("Sweeps: a procedure keeps its turn after three seeds without steps, but not after four") {
  SweepLab lab;
  lab.AddSeeds(6, {"b"});
  Lines runs;
  for (int round = 0; round < 5; ++round) {
    lab.AddSeeds(1, {"a"});
    lab.AddSeeds(round == 0 ? 120 : 0);
    const std::optional<SeedJob> job = lab.sweeps.Take();
    REQUIRE(job.has_value());
    runs.push_back(job->crash_at);
    SeedRunner::Finished finished{.job = *job, .result = {.fingerprint = "end"}};
    lab.sweeps.Done(finished);
  }
  CHECK(runs == Lines{"a:0", "a:0", "a:0", "a:0", "b:0"});
}

TEST_CASE("Sweeps: a run that differs from its seed before its crash is nondeterminism") {
  for (const std::string& step : std::vector<std::string>{"a:0", "a:2"}) {
    SweepLab lab;
    lab.AddSeeds(1, {"a"});
    lab.AddSeeds(1000);
    const Lines runs = lab.Run([&](SeedResult& result) {
      if (result.crash_at == step) result.fingerprint = result.procedure_steps.back() = "other";
    });
    CHECK(runs.back() == "1 " + step);
    REQUIRE(lab.sweeps.Tally().failures.size() == 1);
    CHECK(ParseResultLine(lab.sweeps.Tally().failures[0])->signature == "nondeterminism");
  }
}

TEST_CASE("Sweeps: a failure ends its seed and counts as no seed; a resumed campaign sweeps the steps that are left") {
  SweepLab lab;
  lab.AddSeeds(1, {"a", "b"});
  lab.AddSeeds(1000);
  const auto fail = [](SeedResult& result) { result.exit_code = result.crash_at == "a:2" ? 10 : 0; };
  CHECK(lab.Run(fail) == Lines{"1 a:0", "1 a:1", "1 a:2"});
  CampaignSummary summary{.shards = {{.sweeps = lab.sweeps.Tally()}}};
  AddSweepFailures(summary, lab.sweeps.Tally());
  FinishSummary(summary, {});
  CHECK(summary.verdict == sim::ExitCode::kSafety);
  CHECK(summary.run.SeedsOf() == 0);
  CHECK(CommandFor(summary.setup, summary.results.at(0), "") ==
        "orrery-sim run --scenario s --seed 1 --crash-at 'a:2'");
  CHECK(SweepsText(summary) ==
        "crash sweeps: 1 of 2 rare procedures begun, 2 steps swept and 1 left in them; 3 runs in 3 CPU s, 1 failed");

  SweepLab resumed;
  resumed.AddSeeds(1, {"a", "b"});
  resumed.sweeps.Resume(lab.sweeps.Tally());
  resumed.AddSeeds(1, {"a"});
  resumed.AddSeeds(1000);
  CHECK(resumed.Run() == Lines{"2 a:0", "2 a:3"});
  summary.shards.push_back({.sweeps = resumed.sweeps.Tally()});
  CHECK(SweepsText(summary).find("3 steps swept and 0 left") != std::string::npos);
}

}  // namespace
}  // namespace orrery::faults
