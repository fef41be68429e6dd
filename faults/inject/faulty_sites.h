#pragma once

#include <string_view>

#include "faults/scenario/run_features.h"

namespace orrery::faults {

/// The Buggify sites that can keep a cluster from making progress. They end with the faults in every run. A drill keeps
/// the other sites, which choose a size or an order, run an audit, or delay or refuse a single step.
inline constexpr std::string_view kFaultySites[] = {
    // A follower that replicates through the log is sent a snapshot, after which it has a gap again.
    "raft.replication.early_snapshot",
    "raft.replication.snapshot_for_gap",
    "region.log_gc.early",
    // Others roll back a transaction that is still running.
    "client.txn.beat_lost",
    // A round succeeds only if no replica or region meets the site, and each round begins anew.
    "region.consistency.no_room",
    "region.sleep.refused",
    "server.backup.no_pause",
    // A process is paused for up to 4 s.
    "sim.clock.fresh_jump",
    kStallsJobs,
};

}  // namespace orrery::faults
