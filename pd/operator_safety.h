#pragma once

#include <string_view>

#include "pd/cluster_view.h"
#include "pd/operator.h"

namespace orrery {

/// Begins the reason of an operator that was cancelled because of BrokenRuleOf. The rule follows.
constexpr std::string_view kBreaksRule = "it would break this rule of placement: ";

/// The rule of placement that an operator of the planner would break if it were carried out on `view`; empty if it
/// breaks none. It follows the steps on the stores' own reports, and shares no code with the planner. A region whose
/// report contradicts itself is not judged. Requires: the view knows the operator's region. Pure.
std::string_view BrokenRuleOf(const Operator& what, const ClusterView& view);

}  // namespace orrery
