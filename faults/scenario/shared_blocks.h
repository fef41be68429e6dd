#pragma once

#include <string_view>

#include "runtime/base/function_ref.h"
#include "runtime/base/status.h"
#include "server/toml_library.h"

namespace orrery {
/// The text of workloads/scenarios/shared/blocks.toml.
extern const std::string_view kSharedScenarioBlocks;
}  // namespace orrery

namespace orrery::faults {

/// An array of tables in a scenario. Each table is called a block.
struct BlockType {
  std::string_view array;
  std::string_view identity;  ///< The key that says what a block is, and that `use` therefore excludes.
};
constexpr BlockType kWorkloadBlock = {"workload", "name"};
constexpr BlockType kFaultBlock = {"fault", "kind"};

/// Calls `read` for each block of `type` in `scenario`, in order, and stops at the first error. For a block with the
/// key `use`, it calls `read` once for each shared block that the key names. `read` then sees the scenario's own table,
/// with its line numbers and with `use`, to which the keys that it lacks have been added for the duration of the call.
///
/// Returns kInvalidArgument "file:line: key: what is wrong" for a bad `use`. Elements that are not tables are left for
/// the caller to report.
Status ForEachBlock(toml::table& scenario, const BlockType& type, std::string_view file,
                    FunctionRef<Status(const toml::table&)> read);

}  // namespace orrery::faults
