#pragma once

#include <string>

namespace orrery::faults {

/// The text of a scenario with the shared blocks that it uses written out, for whoever stores or hashes a scenario. It
/// keeps its meaning when the shared blocks change. A text that uses none, or that ParseScenario rejects, is returned
/// as it is.
std::string WholeScenarioText(std::string text);

}  // namespace orrery::faults
