#include "faults/campaign/history/run_record.h"

#include <nlohmann/json.hpp>

#include "faults/campaign/history/record_json.h"
#include "faults/campaign/json_reader.h"
#include "sim/exit_codes.h"

namespace orrery::faults {
namespace {

using nlohmann::json;

constexpr int kRunRecordVersion = 1;

/// In the order of the enumerations.
std::vector<std::string_view> FormNames() {
  return {"shrunk", "whole", "seed", "served"};
}
std::vector<std::string_view> OutcomeNames() {
  return {"passed", "failed", "unfinished", "impossible"};
}

uint64_t SumOf(const std::map<std::string, uint64_t>& counts) {
  uint64_t sum = 0;
  for (const auto& [name, count] : counts) sum += count;
  return sum;
}

/// A signature begins with the name of its exit code.
int ExitCodeOfSignature(const std::string& signature) {
  for (int code = static_cast<int>(sim::ExitCode::kSafety); IsExitCodeOfRun(code); ++code) {
    if (signature.starts_with(sim::ExitCodeName(static_cast<sim::ExitCode>(code)))) return code;
  }
  return static_cast<int>(sim::ExitCode::kSafety);
}

RunFailure ReadRunFailure(JsonReader reader) {
  RunFailure failure{.exit_code = reader.ExitCode("exit_code"), .seeds = reader.CountsByName("seeds")};
  for (JsonReader& example : reader.Objects("examples")) {
    failure.examples.push_back({.name = example.FileName("name"),
                                .form = static_cast<ExampleForm>(example.Choice("form", FormNames())),
                                .run = example.Text("run"),
                                .build = example.Build("build"),
                                .scenario = example.Text("scenario"),
                                .seed = example.Count("seed"),
                                .command = example.Text("command"),
                                .crash_at = example.json().contains("crash_at") ? example.Text("crash_at") : ""});
  }
  return failure;
}

}  // namespace

uint64_t RunRecord::SeedsOf(const std::string& scenario) const {
  if (scenario == kAnyScenario) return SumOf(seeds);
  const auto found = seeds.find(scenario);
  return found == seeds.end() ? 0 : found->second;
}

uint64_t RunRecord::FailedSeeds(const std::string& signature) const {
  const auto found = failures.find(signature);
  return found == failures.end() ? 0 : SumOf(found->second.seeds);
}

const ExampleReplay* RunRecord::ReplayOf(const std::string& signature, const std::string& example) const {
  for (const ExampleReplay& replay : replays) {
    if (replay.signature == signature && replay.example == example) return &replay;
  }
  return nullptr;
}

std::string CommitOfLabel(const std::string& label) {
  return label.substr(label.find(' ') + 1);
}

RunRecord RunOfNight(const Night& night) {
  RunRecord run{.label = night.label, .commit = CommitOfLabel(night.label)};
  run.seeds[RunRecord::kAnyScenario] = night.seeds;
  for (const auto& [signature, count] : night.failures) {
    RunFailure& failure = run.failures[signature];
    failure.exit_code = ExitCodeOfSignature(signature);
    failure.seeds[RunRecord::kAnyScenario] = count;
  }
  return run;
}

json ExampleJson(const FailureExample& example) {
  return {{"name", example.name},         {"form", FormNames().at(static_cast<size_t>(example.form))},
          {"run", example.run},           {"build", BuildJson(example.build)},
          {"scenario", example.scenario}, {"seed", example.seed},
          {"command", example.command},   {"crash_at", example.crash_at}};
}

json ReplaysJson(const std::vector<ExampleReplay>& replays) {
  json array = json::array();
  for (const ExampleReplay& replay : replays) {
    array.push_back({{"signature", replay.signature},
                     {"example", replay.example},
                     {"outcome", OutcomeNames().at(static_cast<size_t>(replay.outcome))},
                     {"passes", replay.passes},
                     {"shown", replay.shown},
                     {"exit_code", replay.exit_code},
                     {"words", replay.words}});
  }
  return array;
}

std::vector<ExampleReplay> ReadReplays(JsonReader& parent) {
  std::vector<ExampleReplay> replays;
  for (JsonReader& replay : parent.Objects("replays")) {
    replays.push_back({.signature = replay.Text("signature"),
                       .example = replay.Text("example"),
                       .outcome = static_cast<ReplayOutcome>(replay.Choice("outcome", OutcomeNames())),
                       .passes = replay.Count("passes"),
                       .shown = replay.Text("shown"),
                       .exit_code = replay.ExitCode("exit_code"),
                       .words = replay.Text("words")});
    if (replays.back().outcome == ReplayOutcome::kFailed && replays.back().exit_code == 0) {
      replay.Complain("exit_code", "must not be 0 for a replay that failed");
    }
  }
  return replays;
}

std::string FormatRunRecord(const RunRecord& run) {
  json failures = json::object();
  for (const auto& [signature, failure] : run.failures) {
    json examples = json::array();
    for (const FailureExample& example : failure.examples) examples.push_back(ExampleJson(example));
    failures[signature] = {{"exit_code", failure.exit_code}, {"seeds", failure.seeds}, {"examples", examples}};
  }
  json silent = json::array();
  for (const Silence& silence : run.silent) silent.push_back({{"name", silence.name}, {"expected", silence.expected}});
  return JsonFileText({{"version", kRunRecordVersion},
                       {"run", run.name},
                       {"number", run.number},
                       {"label", run.label},
                       {"commit", run.commit},
                       {"build", BuildJson(run.build)},
                       {"program", run.program},
                       {"complete", run.complete},
                       {"exit_code", run.verdict},
                       {"seeds", run.seeds},
                       {"failures", failures},
                       {"replays", ReplaysJson(run.replays)},
                       {"fixes", run.fixes},
                       {"excuses", run.excuses},
                       {"silent", silent},
                       {"gaps", run.gaps}});
}

Result<RunRecord> ParseRunRecord(std::string_view text, const std::string& file) {
  ORRERY_ASSIGN_OR_RETURN(const json root, ParseVersionedObject(text, file, kRunRecordVersion));
  Status error;
  JsonReader reader(root, file + ": ", error);
  RunRecord run{.name = reader.FileName("run"),
                .number = reader.Count("number"),
                .label = reader.Text("label"),
                .commit = reader.Text("commit"),
                .build = reader.Build("build"),
                .program = reader.Text("program"),
                .complete = reader.Flag("complete"),
                .verdict = reader.ExitCode("exit_code"),
                .seeds = reader.CountsByName("seeds"),
                .replays = ReadReplays(reader),
                .fixes = reader.TextsByName("fixes"),
                .excuses = reader.TextsByName("excuses"),
                .gaps = reader.Texts("gaps")};
  JsonReader failures = reader.Object("failures");
  for (const auto& item : failures.json().items())
    run.failures[item.key()] = ReadRunFailure(failures.Object(item.key()));
  for (JsonReader& silence : reader.Objects("silent")) {
    run.silent.push_back({.name = silence.Text("name"), .expected = silence.Number("expected")});
  }
  if (!error.ok()) return error;
  return run;
}

}  // namespace orrery::faults
