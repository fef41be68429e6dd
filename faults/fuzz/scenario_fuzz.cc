// libFuzzer target: scenario files.

#include <cstddef>
#include <cstdint>
#include <string>

#include "faults/scenario/scenario.h"
#include "faults/scenario/scenario_text.h"
#include "runtime/base/assert.h"

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  const std::string_view text(reinterpret_cast<const char*>(data), size);
  const auto scenario = orrery::faults::ParseScenario(text, "fuzz.toml");
  if (!scenario.ok()) return 0;
  const auto whole = orrery::faults::ParseScenario(orrery::faults::WholeScenarioText(std::string(text)), "fuzz.toml");
  ORRERY_ASSERT(whole.ok() && whole->workloads.size() == scenario->workloads.size() &&
                whole->faults.size() == scenario->faults.size());
  return 0;
}
