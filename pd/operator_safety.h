#pragma once

#include <string_view>

#include "pd/cluster_view.h"
#include "pd/operator.h"

namespace orrery {

/// The rule of placement that an operator of the planner would break if it were carried out on `view`; empty if it
/// breaks none. It follows the steps on the stores' own reports, and shares no code with the planner. A region whose
/// report contradicts itself is not judged. Requires: the view knows the operator's region. Pure.
std::string_view BrokenRuleOf(const Operator& what, const ClusterView& view);

}  // namespace orrery
