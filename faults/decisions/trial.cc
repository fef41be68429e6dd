#include "faults/decisions/trial.h"

#include <fmt/core.h>
#include <sys/time.h>
#include <unistd.h>

#include <array>
#include <csignal>
#include <cstdio>
#include <nlohmann/json.hpp>

#include "sim/exit_codes.h"

namespace orrery::faults::decisions {
namespace {

constexpr std::array kFatalSignals = {SIGABRT, SIGBUS, SIGFPE, SIGILL, SIGSEGV, SIGVTALRM};
/// A seed takes milliseconds, so only an endless loop uses so much CPU time.
constexpr time_t kSeedCpuSecondsMax = 60;

struct Running {
  const Subject* subject = nullptr;
  uint64_t seed = 0;
  const Trial* trial = nullptr;
  bool as_json = false;
};
Running running;  // lint: allow(global) handlers of signals and assertions have no argument for it

/// It allocates, so after a corruption of the heap the process may die without a report.
[[noreturn]] void Fail(sim::ExitCode code, const std::string& why) {
  const Subject& subject = *running.subject;
  fmt::print("The state, and what was decided:\n{}The law: {}.\n", running.trial->notes, subject.law);
  fmt::print("FAILED {0}, seed {1}: {2}; repeat with: orrery-sim decisions --only {0} --seeds {1}\n", subject.name,
             running.seed, why);
  if (running.as_json) {
    const nlohmann::json report = {{"outcome", why}, {"signature", fmt::format("decisions/{}", subject.name)}};
    fmt::print("{}\n", report.dump(-1, ' ', true, nlohmann::json::error_handler_t::replace));
  }
  std::fflush(stdout);
  _exit(static_cast<int>(code));
}

void OnFailedAssertion(std::string_view condition, std::string_view detail, std::string_view file, int line) {
  const bool is_check = file.find("faults/decisions/") != std::string_view::npos;
  Fail(is_check ? sim::ExitCode::kSafety : sim::ExitCode::kNodeCrashed,
       fmt::format("{}:{}: {}", file, line, detail.empty() ? condition : detail));
}

void OnFatalSignal(int number) {
  for (const int each : kFatalSignals) std::signal(each, SIG_DFL);
  if (number == SIGVTALRM) Fail(sim::ExitCode::kLiveness, "the trial does not end");
  Fail(sim::ExitCode::kNodeCrashed, fmt::format("the trial has crashed with signal {}", number));
}

void LimitCpuTime(time_t seconds) {
  const itimerval timer{.it_interval = {}, .it_value = {.tv_sec = seconds, .tv_usec = 0}};
  setitimer(ITIMER_VIRTUAL, &timer, nullptr);
}

}  // namespace

void Trial::Note(std::string_view line) {
  notes.append("  ").append(line).push_back('\n');
  tally.fingerprint = Hash64(line, tally.fingerprint);
}

void Trial::Saw(const std::string& name) {
  ++tally.cases[name];
  tally.fingerprint = Hash64(name, tally.fingerprint);
}

void RunSeed(const Subject& subject, uint64_t seed, Tally& tally, bool as_json) {
  Trial trial{.random = Random(seed), .tally = tally};
  running = {.subject = &subject, .seed = seed, .trial = &trial, .as_json = as_json};
  std::array<void (*)(int), kFatalSignals.size()> earlier{};
  for (size_t i = 0; i < earlier.size(); ++i) earlier[i] = std::signal(kFatalSignals[i], OnFatalSignal);
  SetAssertionHook(OnFailedAssertion);
  LimitCpuTime(kSeedCpuSecondsMax);
  for (uint64_t state = 0; state < subject.states; ++state, ++tally.states) {
    trial.random = Random(seed).Split(subject.name).Split(state);
    trial.notes.clear();
    subject.run(trial);
  }
  LimitCpuTime(0);
  SetAssertionHook(nullptr);
  for (size_t i = 0; i < earlier.size(); ++i) std::signal(kFatalSignals[i], earlier[i]);
  running = {};
}

}  // namespace orrery::faults::decisions
