#pragma once

#include <string>

#include "server/page/cluster_survey.h"

namespace orrery {

/// Why a rolling restart must not go on to the next store after `store`, in one sentence; empty if it may. This is what
/// /caught-up adds to /ready. Two things must hold:
///
/// - Every group that lists the store as a voter has a leader, which counts it as caught up.
/// - No region that omits it has fewer voters than it should. The placement driver removes a lost replica before it
///   adds one, so a store with a new disk is at first listed nowhere.
///
/// Other stores that are down do not count: ObstaclesToStopping judges those. Pure.
std::string WhyNotCaughtUp(const ClusterFindings& findings, StoreId store);

}  // namespace orrery
