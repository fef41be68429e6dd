#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "faults/campaign/history/ledger.h"
#include "faults/capsule/capsule.h"
#include "runtime/base/status.h"

namespace orrery::faults {

/// The form in which the history keeps a failing seed.
enum class ExampleForm : uint8_t {
  kShrunk,  ///< A shrunk capsule.
  kWhole,   ///< The capsule of the whole run.
  kSeed,    ///< Only its scenario and seed.
  kServed,  ///< Likewise, of a user's program under `serve`.
};

/// One occurrence of a failure, which later runs replay.
struct FailureExample {
  std::string name;  ///< Of its files in the failure's folder, without their endings.
  ExampleForm form = ExampleForm::kSeed;
  std::string run;  ///< The run that found it, and that run's build.
  BuildId build;
  std::string scenario;
  uint64_t seed = 0;
  std::string command;   ///< The line that runs the seed.
  std::string crash_at;  ///< As in SeedResult.

  bool has_capsule() const { return form == ExampleForm::kShrunk || form == ExampleForm::kWhole; }
  bool operator==(const FailureExample&) const = default;
};

enum class ReplayOutcome : uint8_t {
  kPassed,      ///< Under every salt.
  kFailed,      ///< Under some salt, with any signature.
  kUnfinished,  ///< Nothing failed, but time ran out or a replay was cut off.
  kImpossible,  ///< Neither its capsule nor its scenario can be run any more.
};

/// The result of replaying one example in one run.
struct ExampleReplay {
  std::string signature;  ///< Of the failure.
  std::string example;    ///< FailureExample::name.
  ReplayOutcome outcome = ReplayOutcome::kUnfinished;
  uint64_t passes = 0;
  std::string shown;  ///< With kFailed: the signature and the exit code that the replay ended with.
  int exit_code = 0;
  std::string words;  ///< With kFailed the line that repeats it; with kUnfinished and kImpossible the reason.
};

/// The fresh seeds of a run that failed with one signature.
struct RunFailure {
  int exit_code = 0;
  std::map<std::string, uint64_t> seeds;  ///< By scenario.
  /// The failure's examples from this run on, the best first. Empty: they stay as they were.
  std::vector<FailureExample> examples;
};

/// The stored summary of one campaign, on one machine or many. It is the file runs/NAME.json of a history.
struct RunRecord {
  /// Stands for the scenario in the counts of a ledger, which does not tell scenarios apart.
  static constexpr const char* kAnyScenario = "";

  std::string name;     ///< Empty for a night of a ledger.
  uint64_t number = 0;  ///< Orders the runs of a history.
  std::string label;    ///< The date, and the commit or what --label said.
  std::string commit;   ///< What was tested: a commit of --repository, or else the label without its date.
  BuildId build;
  std::string program;                         ///< The hash of orrery-sim.
  bool complete = true;                        ///< Every shard ran to its end.
  int verdict = 0;                             ///< sim::ExitCode.
  std::map<std::string, uint64_t> seeds;       ///< The finished ones, by scenario.
  std::map<std::string, RunFailure> failures;  ///< By signature.
  std::vector<ExampleReplay> replays;
  std::map<std::string, std::string> fixes;    ///< By signature: a commit after its last sighting that names its id.
  std::map<std::string, std::string> excuses;  ///< By signature: until when it is a known failure, and why.
  std::vector<Silence> silent;
  std::vector<std::string> gaps;  ///< What did not run, in sentences.

  /// The finished seeds of a scenario; of all for kAnyScenario.
  uint64_t SeedsOf(const std::string& scenario = kAnyScenario) const;
  /// The fresh seeds that failed with this signature.
  uint64_t FailedSeeds(const std::string& signature) const;
  /// Null if the run has no result for that example.
  const ExampleReplay* ReplayOf(const std::string& signature, const std::string& example) const;
};

/// "abc" of "2026-12-31 abc".
std::string CommitOfLabel(const std::string& label);

/// A night of a ledger or a baseline, as a run that has only counts.
RunRecord RunOfNight(const Night& night);

std::string FormatRunRecord(const RunRecord& run);
/// kCorruption or kVersionMismatch, naming `file` and the key.
Result<RunRecord> ParseRunRecord(std::string_view text, const std::string& file);

}  // namespace orrery::faults
