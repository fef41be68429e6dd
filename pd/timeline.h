#pragma once

#include <cstdint>

#include "api/moment.h"
#include "pd/pd_state.h"
#include "runtime/base/time.h"

/// Which moments a cluster's history contains (docs/internals/decisions/0023-histories.md). All functions are pure.
namespace orrery {

/// A moment that is older than so many changes of the placement driver's leader counts as one of another history.
inline constexpr size_t kErasMax = 512;

/// The only judge of whether the cluster's present state descends from `moment`. It ignores the keyspace. A moment
/// without an era is contained unless it is older than the cluster.
bool ContainsMoment(const PdState& state, const Moment& moment);

/// Appends `era`, and raises the floor of etcd's revisions to `floor_ms`. Decides nothing if both are done already, or
/// without Feature::kHistories.
PdCommand DecideEra(const PdState& state, const Era& era, uint64_t floor_ms);

/// For a process that begins to lead: `wall_ms` if nobody has led since that process started, and otherwise 0. The
/// cluster was down then, and its directories may have been put back. Always 0 without Feature::kHistories.
uint64_t ColdStartMs(const PdState& state, uint64_t wall_ms, Duration uptime);

}  // namespace orrery
