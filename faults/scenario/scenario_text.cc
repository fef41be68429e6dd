#include "faults/scenario/scenario_text.h"

#include <sstream>
#include <utility>

#include "faults/scenario/scenario.h"
#include "faults/scenario/shared_blocks.h"
#include "runtime/base/assert.h"
#include "server/table_reader.h"

namespace orrery::faults {

std::string WholeScenarioText(std::string text) {
  if (!ParseScenario(text, "").ok()) return text;
  toml::table scenario = *ParseToml(text, "");
  bool uses_shared = false;
  for (const BlockType& type : {kWorkloadBlock, kFaultBlock}) {
    toml::array blocks;
    const Status copied = ForEachBlock(scenario, type, "", [&](const toml::table& block) {
      toml::table copy = block;
      if (copy.erase("use") > 0) uses_shared = true;
      blocks.push_back(std::move(copy));
      return Status::Ok();
    });
    ORRERY_ASSERT(copied.ok());
    if (!blocks.empty()) scenario.insert_or_assign(type.array, std::move(blocks));
  }
  if (!uses_shared) return text;
  std::ostringstream whole;
  whole << scenario << '\n';
  return whole.str();
}

}  // namespace orrery::faults
