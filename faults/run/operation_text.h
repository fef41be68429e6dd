#pragma once

#include <fmt/core.h>

#include <string>
#include <string_view>

#include "workloads/workload.h"

namespace orrery::faults {

/// Returns true if a client counted some operations between `before` and `after`, and all were skipped or refused with
/// a cause.
inline bool WasOnlyDeclined(const WorkloadStats& before, const WorkloadStats& after) {
  return after.refused + after.skipped > before.refused + before.skipped &&
         after.total() - after.refused == before.total() - before.refused;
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
