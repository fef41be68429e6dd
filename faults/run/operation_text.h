#pragma once

#include <fmt/core.h>

#include <string>
#include <string_view>

#include "workloads/workload.h"

namespace orrery::faults {

/// Returns true unless a client counted a success between `before` and `after`, or only skipped operations and refusals
/// with a cause.
inline bool HasFailed(const WorkloadStats& before, const WorkloadStats& after) {
  const bool was_only_declined = after.refused + after.skipped > before.refused + before.skipped &&
                                 after.total() - after.refused == before.total() - before.refused;
  return after.acknowledged == before.acknowledged && !was_only_declined;
}

/// For traces: "put key 3 #17".
inline std::string Describe(const Operation& operation) {
  if (operation.kind == OperationKind::kStep) return fmt::format("step #{}", operation.ordinal);
  return fmt::format("{} key {} #{}", OperationKindName(operation.kind), operation.key, operation.ordinal);
}

/// For traces: "put key 3 #17: acknowledged". The outcome is that which the client counted meanwhile, if any.
inline std::string Describe(const Operation& operation, const WorkloadStats& before, const WorkloadStats& after) {
  const std::string_view outcome = after.unknown > before.unknown             ? ": outcome unknown"
                                   : after.failed > before.failed             ? ": failed"
                                   : after.acknowledged > before.acknowledged ? ": acknowledged"
                                   : after.refused > before.refused           ? ": refused"
                                                                              : "";
  return Describe(operation) + std::string(outcome);
}

}  // namespace orrery::faults
