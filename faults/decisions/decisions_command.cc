#include "faults/decisions/decisions_command.h"

#include <fmt/format.h>

#include <chrono>
#include <ctime>

#include "faults/decisions/subjects.h"

namespace orrery::faults::decisions {

sim::ExitCode RunCommand(const CommandOptions& options) {
  using Clock = std::chrono::steady_clock;  // lint: allow(clock) the harness measures real time
  std::vector<std::pair<Subject, Tally>> chosen;
  std::vector<std::string_view> names;
  for (const Subject& subject : AllSubjects()) {
    names.push_back(subject.name);
    if (options.only.empty() || options.only == subject.name) chosen.emplace_back(subject, Tally());
  }
  if (chosen.empty()) {
    fmt::print(stderr, "orrery-sim: --only: no subject \"{}\"; there are {}\n", options.only, fmt::join(names, ", "));
    return sim::ExitCode::kUsage;
  }
  const auto began = Clock::now();
  uint64_t seed = options.first_seed;
  for (;; ++seed) {
    for (auto& [subject, tally] : chosen) RunSeed(subject, seed, tally, options.as_json);
    const std::chrono::duration<double, std::ratio<60>> spent = Clock::now() - began;
    if (seed == options.last_seed || (options.minutes > 0 && spent.count() >= options.minutes)) break;
  }
  uint64_t states = 0;
  uint64_t fingerprint = 0;
  for (auto& [subject, tally] : chosen) {
    states += tally.states;
    fingerprint = HashCombine(fingerprint, tally.fingerprint);
    const std::string rarest =
        std::ranges::min(subject.cases, {}, [&cases = tally.cases](auto& at) { return cases[at]; });
    fmt::print("{:16} {:9} states; the rarest case, \"{}\", occurred {} times\n", subject.name, tally.states, rarest,
               tally.cases[rarest]);
  }
  fmt::print("seeds {}..{}: {} states, every decision was right\n", options.first_seed, seed, states);
  if (options.as_json) {
    fmt::print("{{\"outcome\": \"ok\", \"fingerprint\": \"{:016x}\", \"cpu_seconds\": {:.3f}}}\n", fingerprint,
               static_cast<double>(std::clock()) / CLOCKS_PER_SEC);
  }
  return sim::ExitCode::kOk;
}

}  // namespace orrery::faults::decisions
