#pragma once

#include <string>
#include <vector>

#include "runtime/base/status.h"

/// The files in a folder of scenarios. Hidden ones do not count. Both functions block.
namespace orrery::faults {

/// The names of the files NAME.toml, sorted. kInvalidArgument if the folder cannot be read.
Result<std::vector<std::string>> ListScenarios(const std::string& folder);
/// A sentence for each other file whose name or content is like that of a scenario, and for each folder below that
/// holds such files, sorted.
std::vector<std::string> UnlistedScenarioWarnings(const std::string& folder);

}  // namespace orrery::faults
