#pragma once

#include <string_view>

#include "pd/cluster_view.h"
#include "pd/operator.h"

namespace orrery {

/// The prefix of the reason given for an operator that was cancelled because of BrokenRuleOf. The rule's text follows.
constexpr std::string_view kBreaksRule = "it would break this rule of placement: ";

/// Returns the placement rule that the operator would break if it were carried out on `view`; empty if it breaks none.
/// It simulates the steps on the stores' own reports, and shares no code with the planner. A region whose report
/// contradicts itself is not checked. Requires: the view knows the operator's region. Pure.
std::string_view BrokenRuleOf(const Operator& what, const ClusterView& view);

}  // namespace orrery
