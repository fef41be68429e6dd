#include "faults/campaign/history/failure_states.h"

#include <doctest/doctest.h>

#include "faults/campaign/history/history_step.h"

namespace orrery::faults {
namespace {

/// A run in which `failed` of `seeds` seeds of the scenario "s" had the failure "f".
RunRecord RunWith(uint64_t seeds, uint64_t failed = 0, const std::vector<FailureExample>& examples = {}) {
  RunRecord run{.name = "r"};
  run.seeds["s"] = seeds;
  if (failed > 0) run.failures["f"] = {.exit_code = 10, .seeds = {{"s", failed}}, .examples = examples};
  return run;
}

RunRecord Replaying(RunRecord run, ReplayOutcome outcome, const std::string& example = "e") {
  const bool failed = outcome == ReplayOutcome::kFailed;
  run.replays.push_back(
      {.signature = "f", .example = example, .outcome = outcome, .shown = "f", .exit_code = failed ? 10 : 0});
  return run;
}

RunRecord WithFix(RunRecord run) {
  run.fixes["f"] = "abc";
  return run;
}

/// The first letter of the failure's state after each run.
std::string StatesOf(const std::vector<RunRecord>& runs) {
  const std::vector<TrackedFailure> failures = TrackFailures(runs);
  std::string letters;
  for (const FailureState state : failures.at(0).states) letters += FailureStateName(state).front();
  return letters;
}

FailureExample ExampleNamed(const std::string& name, ExampleForm form = ExampleForm::kShrunk) {
  return {.name = name, .form = form};
}

TEST_CASE("TrackedFailure: one run shows neither nondeterminism nor a failure of the user's program") {
  const auto needs_one_run = [](ExampleForm form, int exit_code) {
    RunRecord run = RunWith(10, 1, {ExampleNamed("e", form)});
    run.failures["f"].exit_code = exit_code;
    return TrackFailures({run}).at(0).needs_one_run();
  };
  CHECK(needs_one_run(ExampleForm::kSeed, 10));
  CHECK_FALSE(needs_one_run(ExampleForm::kSeed, 13));
  CHECK_FALSE(needs_one_run(ExampleForm::kServed, 10));
}

TEST_CASE("States: a failure is gone once fresh seeds should have shown it five times, and can return") {
  CHECK(StatesOf({RunWith(3, 1), RunWith(14)}) == "oq");
  CHECK(StatesOf({RunWith(3, 1), RunWith(14), RunWith(1), RunWith(0), RunWith(3, 1), RunWith(14)}) == "oqggoq");
  CHECK(TrackFailures({RunWith(3, 1)}).at(0).novelty() == "new");
  CHECK(TrackFailures({RunWith(3, 1), RunWith(1), RunWith(3, 1)}).at(0).novelty() == "known");
  CHECK(TrackFailures({RunWith(3, 1), RunWith(15), RunWith(3, 1)}).at(0).novelty() == "regressed");
}

TEST_CASE("States: a commit does not end a failure that could not be replayed, but enough fresh seeds do") {
  const RunRecord found = RunWith(3, 1, {ExampleNamed("e")});
  CHECK(StatesOf({found, WithFix(Replaying(RunWith(0), ReplayOutcome::kImpossible)),
                  Replaying(RunWith(0), ReplayOutcome::kPassed)}) == "oqg");
  CHECK(StatesOf({found, Replaying(RunWith(15), ReplayOutcome::kImpossible)}) == "og");
}

TEST_CASE("States: only seeds of the scenarios in which it failed are evidence") {
  RunRecord other{.name = "r"};
  other.seeds["t"] = 1000;
  CHECK(StatesOf({RunWith(2, 2), other}) == "oq");
}

TEST_CASE("States: the rate is that of all runs from its first sighting to its last") {
  CHECK(StatesOf({RunWith(1000), RunWith(2, 1), RunWith(6), RunWith(2, 1), RunWith(24), RunWith(1)}) == "oqoqg");
}

TEST_CASE("States: a replay that fails keeps it open, and the seeds that missed it meanwhile lower its rate") {
  const RunRecord found = RunWith(2, 1, {ExampleNamed("e")});
  const RunRecord missed = Replaying(RunWith(98), ReplayOutcome::kFailed);
  CHECK(StatesOf({found, missed, Replaying(RunWith(499), ReplayOutcome::kPassed),
                  Replaying(RunWith(1), ReplayOutcome::kPassed)}) == "ooqg");
}

TEST_CASE("States: nothing is gone unless its replays finished, in a complete run") {
  const RunRecord found = RunWith(1, 1, {ExampleNamed("e")});
  RunRecord incomplete = Replaying(RunWith(100), ReplayOutcome::kPassed);
  incomplete.complete = false;
  CHECK(StatesOf({found, RunWith(100), Replaying(RunWith(100), ReplayOutcome::kUnfinished), incomplete,
                  Replaying(RunWith(0), ReplayOutcome::kPassed)}) == "oqqqg");
}

TEST_CASE("States: a commit that names it counts until it is seen again") {
  const RunRecord found = RunWith(100, 1, {ExampleNamed("e")});
  const RunRecord passing = Replaying(RunWith(1), ReplayOutcome::kPassed);
  CHECK(StatesOf({found, passing, WithFix(passing), found, passing}) == "oqgoq");
  CHECK(StatesOf({found, WithFix(Replaying(RunWith(1), ReplayOutcome::kFailed)), passing}) == "ooq");
  CHECK(StatesOf({found, WithFix(RunWith(1)), passing}) == "oqg");
}

TEST_CASE("States: the nights of a ledger count by all their seeds") {
  const RunRecord night = RunOfNight({.label = "2026-01-01 abc", .seeds = 4, .failures = {{"liveness/x", 2}}});
  CHECK(night.commit == "abc");
  CHECK(TrackFailures({night}).at(0).exit_code == 11);
  CHECK(StatesOf({night, RunWith(9), RunWith(1)}) == "oqg");
}

TEST_CASE("Examples: at most four, shrunk ones first, those that pass last, and one whole capsule") {
  const auto chosen = [](const std::vector<FailureExample>& old, const RunRecord& run,
                         const std::vector<FailureExample>& found) {
    const std::vector<TrackedFailure> before = TrackFailures({RunWith(1, 1, old)});
    std::string names;
    for (const FailureExample& example : ChooseExamples(before.data(), run, found)) names += example.name;
    return names;
  };
  const std::vector<FailureExample> four = {ExampleNamed("a"), ExampleNamed("b"), ExampleNamed("c"), ExampleNamed("d")};
  const FailureExample whole = ExampleNamed("w", ExampleForm::kWhole);
  const FailureExample new_whole = ExampleNamed("n", ExampleForm::kWhole);
  CHECK(chosen(four, RunWith(1), {ExampleNamed("n")}) == "abcd");
  CHECK(chosen(four, Replaying(RunWith(1), ReplayOutcome::kPassed, "b"), {ExampleNamed("n")}) == "acdn");
  CHECK(chosen({whole}, RunWith(1), {ExampleNamed("n")}) == "nw");
  CHECK(chosen({whole}, RunWith(1), {new_whole}) == "w");
  CHECK(chosen({whole}, Replaying(RunWith(1), ReplayOutcome::kPassed, "w"), {new_whole}) == "n");
  CHECK(chosen({ExampleNamed("s", ExampleForm::kSeed)}, RunWith(1), {new_whole}) == "ns");
}

TEST_CASE("Run record: it survives its file; errors name the file and the key") {
  RunRecord run = WithFix(Replaying(RunWith(3, 1, {ExampleNamed("e")}), ReplayOutcome::kFailed));
  run.silent = {{.name = "probe p", .expected = 5.5}};
  run.gaps = {"a", "b"};
  const std::string text = FormatRunRecord(run);
  REQUIRE(ParseRunRecord(text, "r.json").ok());
  CHECK(FormatRunRecord(*ParseRunRecord(text, "r.json")) == text);
  const auto error_with = [&](const std::string& old_part, const std::string& new_part) {
    const std::string changed = std::string(text).replace(text.find(old_part), old_part.size(), new_part);
    return std::string(ParseRunRecord(changed, "r.json").status().message());
  };
  CHECK(error_with(R"("number": 0)", R"("number": -1)") == "r.json: number: must be a whole number, 0 or above");
  CHECK(error_with(R"("name": "e")", R"("name": "../e")") ==
        "r.json: failures.f.examples[0].name: must be a file's name without a folder");
  CHECK(error_with(R"("failed")", R"("lost")") ==
        "r.json: replays[0].outcome: must be one of passed, failed, unfinished, impossible");
  CHECK(error_with(R"("exit_code": 0)", R"("exit_code": 256)") == "r.json: exit_code: must be 0, or from 10 to 16");
}

TEST_CASE("States: a failure of release 0.4.0 stays open under its finer signature, which is not new") {
  const auto failing = [](const std::string& signature) {
    return RunRecord{.seeds = {{"s", 1}}, .failures = {{signature, {.exit_code = 12, .seeds = {{"s", 1}}}}}};
  };
  const std::vector<TrackedFailure> failures =
      TrackFailures({failing("node_crashed/Aborted"), failing("node_crashed/Aborted @ F")});
  REQUIRE(failures.size() == 2);
  for (const TrackedFailure& failure : failures) {
    CHECK(failure.state() == FailureState::kOpen);
    CHECK(failure.novelty() == "known");
  }
}

}  // namespace
}  // namespace orrery::faults
