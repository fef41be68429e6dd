#pragma once

#include <span>

#include "server/offline/recovery/census.h"
#include "server/offline/recovery/plan.h"

namespace orrery::recovery {

/// Asserts what holds for every plan, whatever the surveys say: it covers each key once, takes each key from the best
/// log, promises no write without a majority, and issues no number twice. `census` is that of `surveys`. Does not
/// suspend.
void AssertInvariants(const Plan& plan, std::span<const Survey> surveys, const Census& census);

}  // namespace orrery::recovery
