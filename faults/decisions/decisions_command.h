#pragma once

#include <cstdint>
#include <string>

#include "sim/exit_codes.h"

namespace orrery::faults::decisions {

/// The options of `orrery-sim decisions`.
struct CommandOptions {
  uint64_t first_seed = 1;
  uint64_t last_seed = 1;
  double minutes = 0;  ///< No further seed begins after this wall time. 0: there is no limit.
  std::string only;    ///< The name of one subject. Empty: all of them.
  bool as_json = false;
};

/// Runs the seeds, and prints what each subject has met. A failure ends the process, as RunSeed describes.
sim::ExitCode RunCommand(const CommandOptions& options);

}  // namespace orrery::faults::decisions
