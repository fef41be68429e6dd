#pragma once

#include <string>

#include "sim/exit_codes.h"

namespace orrery::faults {

/// The description of a failed run. The fields become those of its SimulationReport.
struct Failure {
  sim::ExitCode code = sim::ExitCode::kSafety;
  std::string outcome;
  std::string symptom;
  std::string words;
};

}  // namespace orrery::faults
