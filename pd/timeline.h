#pragma once

#include <cstdint>

#include "api/pd/moment.h"
#include "pd/state/pd_state.h"
#include "runtime/base/time.h"

/// Decides which moments belong to the history of a cluster that may have been restored or rolled back
/// (docs/internals/decisions/0023-histories.md). An Era is one PD leadership. All functions are pure.
namespace orrery {

/// The number of PD leaderships that are remembered. A moment of an older one counts as part of another history.
inline constexpr size_t kErasMax = 512;

/// Whether the cluster's current state descends from `moment`. No other function decides that. It ignores the keyspace.
/// A moment without a PD leadership id is contained unless it is older than the cluster.
bool ContainsMoment(const PdState& state, const Moment& moment);

/// Returns the command that appends `era` to the timeline and raises the floor of etcd's revisions to `floor_ms`. It is
/// empty if both are done already, or without Feature::kHistories.
PdCommand DecideEra(const PdState& state, const Era& era, uint64_t floor_ms);

/// Detects a cold start, for a process that becomes PD's leader. Returns `wall_ms` if nobody has led since the process
/// started, and otherwise 0. In the first case the cluster was down, and its directories may have been replaced by
/// older copies. Always 0 without Feature::kHistories.
uint64_t ColdStartMs(const PdState& state, uint64_t wall_ms, Duration uptime);

}  // namespace orrery
