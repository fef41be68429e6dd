#include <doctest/doctest.h>
#include <sys/wait.h>
#include <unistd.h>

#include <array>
#include <csignal>
#include <cstdio>

#include "faults/decisions/subjects.h"

namespace orrery::faults::decisions {
namespace {

TEST_CASE("Decisions: each is right on the first seeds, which reach all of its cases") {
  for (const Subject& subject : AllSubjects()) {
    Tally tally;
    for (uint64_t seed = 1; seed <= kTestedSeeds; ++seed) RunSeed(subject, seed, tally);
    REQUIRE(!subject.cases.empty());
    for (const std::string& name : subject.cases) {
      CHECK_MESSAGE(tally.cases[name] >= subject.least, subject.name, ": ", name, ": ", tally.cases[name], " times");
    }
  }
}

/// The exit code and the output of a process whose trial ends in `failure`.
std::string OutcomeOf(void (*failure)(Trial&)) {
  std::array<int, 2> ends{};
  REQUIRE(pipe(ends.data()) == 0);
  std::fflush(stdout);
  const pid_t child = fork();
  if (child == 0) {
    dup2(ends[1], STDOUT_FILENO);
    Tally tally;
    RunSeed({.name = "toy", .law = "nothing fails", .run = failure}, 7, tally, true);
    _exit(0);
  }
  close(ends[1]);
  std::string output;
  for (char byte = 0; read(ends[0], &byte, 1) == 1;) output += byte;
  close(ends[0]);
  int status = 0;
  REQUIRE(waitpid(child, &status, 0) == child);
  return std::to_string(WEXITSTATUS(status)) + " " + output;
}

TEST_CASE("Decisions: a failure prints the state and the seed, and says how to repeat it") {
  const std::string wrong = OutcomeOf([](Trial& trial) {
    trial.Note("three stores");
    ORRERY_ASSERT_THAT(trial.notes.empty(), "it was wrong");
  });
  CHECK(wrong.starts_with("10 The state, and what was decided:\n  three stores\n"));
  CHECK(wrong.ends_with("it was wrong\",\"signature\":\"decisions/toy\"}\n"));
  CHECK(wrong.find("repeat with: orrery-sim decisions --only toy --seeds 7\n") != std::string::npos);
  CHECK(OutcomeOf([](Trial& trial) { trial.random.Below(0); }).starts_with("12 "));
  CHECK(OutcomeOf([](Trial&) { std::raise(SIGSEGV); }).starts_with("12 "));
  CHECK(OutcomeOf([](Trial&) { std::raise(SIGVTALRM); }).starts_with("11 "));
}

}  // namespace
}  // namespace orrery::faults::decisions
