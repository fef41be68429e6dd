#pragma once

#include <string_view>

#include "sim/choices.h"

/// Parts of the simulator that only some runs use. A run has one if its choices list it among the pinned buggify sites.
/// It is therefore recorded in a capsule, off in a capsule that does not name it, and removed by the shrinker.
namespace orrery::faults {

inline constexpr std::string_view kCrashesInStart = "faults.crashes.in_start";
inline constexpr std::string_view kCrashesAtRareOperations = "faults.crashes.at_rare_operations";
inline constexpr std::string_view kReadsBack = "faults.read_back";
/// Operations have a long timeout from the start, so that those under way when the faults end are judged too.
inline constexpr std::string_view kPatientClients = "faults.patient_clients";
/// While the faults change, clients cancel some operations half-way, and go on with the next.
inline constexpr std::string_view kCancelsOperations = "faults.cancelled_operations";
inline constexpr std::string_view kRetiresWorkloads = "faults.cold_workloads";
inline constexpr std::string_view kStallsJobs = "faults.stalled_jobs";
inline constexpr std::string_view kScansAtEnd = "faults.final_scan";

inline bool HasFeature(const sim::Choices& choices, std::string_view feature) {
  const auto pinned = choices.options().buggify_sites.find(feature);
  return pinned != choices.options().buggify_sites.end() && pinned->second;
}

}  // namespace orrery::faults
