#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "faults/run/simulation.h"
#include "faults/serve/recording_file.h"
#include "faults/serve/serve_plan.h"
#include "faults/serve/traffic.h"

namespace orrery::faults {

/// Virtual time in which the cluster is founded and places its replicas, before the program starts and faults begin.
constexpr Duration kServeWarmUp = seconds(10);

/// Runs the cluster of `plan` under its faults until `program` ends or an invariant is violated. Then it heals and is
/// checked as in any run. Deterministic: a function of plan, options and the program's input at each tick.
/// Requires: the plan's ports are assigned.
SimulationReport RunServed(const ServePlan& plan, Program& program, SimulationOptions options);

/// A served run's report for people. Ends with a line break.
std::string ServedReportText(const SimulationReport& report);

/// A Program that replays the input of a recording.
class RecordedProgram final : public Program {
 public:
  /// `recording` outlives it.
  explicit RecordedProgram(const ServeRecording& recording) : recording_(recording) {}

  bool Exchange(uint64_t tick, const std::vector<ClusterOutput>& output, std::vector<ProgramInput>& input) override;

 private:
  const ServeRecording& recording_;
  size_t next_ = 0;
};

}  // namespace orrery::faults
