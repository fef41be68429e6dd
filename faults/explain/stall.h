#pragma once

#include <string>

#include "faults/explain/timeline.h"
#include "faults/explain/work_graph.h"

namespace orrery::faults {

/// The part of an explanation that follows a stall: the attempts and waits of the operation that the timeline's words
/// name, what the stores did for those attempts, and the calls of background work that still fail at the end. If the
/// words name no operation, it follows whatever had not ended. Of a failure that is no stall, it shows only the
/// background work. Places in the code are lines "at" with addresses, for WithNamedPlaces(). Empty if there is nothing
/// to follow.
std::string FollowStall(const Timeline& timeline, const WorkGraph& graph);

}  // namespace orrery::faults
