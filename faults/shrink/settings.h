#pragma once

#include <string>
#include <vector>

#include "faults/capsule/capsule.h"
#include "faults/shrink/delta_debug.h"

namespace orrery::faults {

/// The drawn settings of the cluster and its stores that differ from their defaults, each as "name=value" with the name
/// that the capsule's text uses.
std::vector<std::string> UnusualSettings(const Capsule& capsule);
/// Only these positions of UnusualSettings() keep their values. The result need not be valid.
Capsule WithSettings(const Capsule& capsule, const Kept& kept);

/// At most four lines that name the unusual settings and the pinned Buggify sites, and count those that do not fit.
std::vector<std::string> SettingsLines(const Capsule& capsule);

}  // namespace orrery::faults
