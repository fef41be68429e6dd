#pragma once

#include <nlohmann/json.hpp>
#include <vector>

#include "faults/campaign/history/run_record.h"
#include "faults/campaign/json_reader.h"

// Converts the parts of a run's record that other files also contain to and from JSON.
namespace orrery::faults {

nlohmann::json ExampleJson(const FailureExample& example);
nlohmann::json ReplaysJson(const std::vector<ExampleReplay>& replays);
/// Reads the key "replays" of `parent`.
std::vector<ExampleReplay> ReadReplays(JsonReader& parent);

}  // namespace orrery::faults
