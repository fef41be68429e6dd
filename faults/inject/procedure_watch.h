#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "runtime/base/status.h"
#include "sim/world.h"

namespace orrery::faults {

/// One disk operation of the procedure that begins where a store first hits a probe. As text, it is "PROBE:NUMBER".
struct CrashStep {
  static constexpr uint64_t kNumberMax = 48;

  std::string probe;
  uint64_t number = 0;  ///< 1 is the first operation after the probe. With 0, the steps are only counted.
};

/// kInvalidArgument if the text has another form, or names a probe that this build does not have.
Result<CrashStep> ParseCrashStep(std::string_view text);
/// Makes the step a feature of a run (run_features.h), so that a capsule records it and the shrinker can remove it.
void PinCrashStep(const CrashStep& step, sim::ChoiceOptions& choices);

/// Follows the procedure whose step the world's choices pin, if they pin one. It changes nothing in the run.
///
/// The procedure ends after CrashStep::kNumberMax operations, after two seconds, or when its store has gone back to
/// routine operations.
class ProcedureWatch {
 public:
  /// `world` outlives the watch.
  explicit ProcedureWatch(const sim::World& world);

  bool is_wanted() const { return wanted_.has_value(); }
  /// The hits of the probe so far begin no procedure.
  void IgnoreEarlierHits();
  /// Call before each disk operation of any store. Returns true if the operation is the pinned step.
  bool IsPinnedStep(NodeId node, bool is_routine);
  /// The fingerprint of the run just before each step so far. The pinned step is the last.
  const std::vector<std::string>& steps() const { return steps_; }

 private:
  bool HasEnded() const;

  const sim::World& world_;
  std::optional<CrashStep> wanted_;
  uint64_t hits_ = 0;
  NodeId store_;  ///< Invalid until the procedure has begun.
  Duration began_{};
  uint64_t routine_in_a_row_ = 0;
  std::vector<std::string> steps_;
};

}  // namespace orrery::faults
