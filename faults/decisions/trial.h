#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "runtime/base/assert.h"
#include "runtime/base/random.h"

/// Tests decisions of node code on generated states, without a cluster (docs/internals/simulator.md, "Adding a
/// decision"). A trial that needs fibers runs them to their end in a BareWorld.
namespace orrery::faults::decisions {

/// What the trials of one subject have met so far.
struct Tally {
  uint64_t states = 0;
  uint64_t fingerprint = 0;               ///< A hash of all notes and cases, in order.
  std::map<std::string, uint64_t> cases;  ///< How often each has occurred.
};

/// One generated state, or one generated history.
struct Trial {
  /// Adds a line to what a failure prints. Note an input before the decision sees it, because that may crash.
  void Note(std::string_view line);
  /// Counts a case that the generator has reached.
  void Saw(const std::string& name);

  Random random;
  Tally& tally;
  std::string notes = {};
};

/// A group of decisions, with the generator of their inputs and the check of their results.
struct Subject {
  std::string_view name;
  std::string_view law;  ///< What a right decision is.
  void (*run)(Trial&);   ///< States its checks with ORRERY_ASSERT.
  uint32_t states = 1;   ///< The number of trials for each seed.
  /// Each of the cases must occur at least `least` times in the seeds 1 to kTestedSeeds.
  uint32_t least = 5;
  std::vector<std::string> cases = {};
};

inline constexpr uint64_t kTestedSeeds = 20;

/// Runs the trials of one seed. If an assertion fails, or a trial crashes or does not end, it prints the seed, the
/// notes and the command that repeats them, and ends the process with a sim::ExitCode. With `as_json`, the last line is
/// then a JSON report.
void RunSeed(const Subject& subject, uint64_t seed, Tally& tally, bool as_json = false);

}  // namespace orrery::faults::decisions
