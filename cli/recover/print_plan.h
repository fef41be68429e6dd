#pragma once

#include <string>

#include "server/offline/recovery/plan.h"

namespace orrery::recovery {

/// Describes a plan for people: what may be lost, and what each store will do. The text ends with a newline.
std::string PlanText(const Plan& plan);
/// One JSON object on one line; docs/internals/offline-recovery.md lists its members.
std::string PlanJson(const Plan& plan);

/// A border of a range or a row key, as people read it. Unlike in `ctl region list`, long keys are not cut.
std::string KeyText(ByteView row_key);

}  // namespace orrery::recovery
