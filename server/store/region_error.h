#pragma once

#include "api/proto/errorpb.pb.h"
#include "api/proto/kvrpcpb.pb.h"
#include "runtime/base/bytes.h"
#include "runtime/base/ids.h"
#include "runtime/base/status.h"

/// How the services of a store refuse a request that has come to the wrong place, or at the wrong time.
namespace orrery {

class Peer;
class Store;
struct Region;

/// The replica that a request is meant for, initialised and in the version of its region that the caller knows: for
/// reads and writes alike. kWrongTarget: the caller means another cluster or store; kNotMember; kEpochNotMatch;
/// kNotLeader or kUnavailable from a replica that is behind the caller. Otherwise who leads is not looked at. What the
/// context does not name is not checked, but for the region. Dies with the next suspension.
Result<Peer*> FindAddressed(Store& store, const kvrpcpb::Context& context);

/// kUnavailable, for a replica that exists but has not received its first snapshot.
Status AwaitsSnapshot(const Store& store, RegionId region);

/// The request names the region as it is now, but a row outside of it: its client is wrong.
errorpb::Error KeyNotInRegion(const Region& region, ByteView row_key);

/// True for what an answer says in its `region_error`; everything else is said in the answer's own error.
bool IsRegionError(StatusCode code);

/// Why the request had no effect, or that nobody knows: as clients understand it, with the leader or the present
/// regions where that helps. `row_key`: what the request was about, or the first row of it; empty if nothing in
/// particular. Requires: IsRegionError(status.code()).
///
///   kNotLeader       not_leader; stale_command from one that was just elected and does not serve yet
///   kEpochNotMatch   epoch_not_match, with the regions that hold the row and what was left to `region`, and all
///   between kNotMember       region_not_found, mismatch_peer_id kUnavailable     region_not_initialized; stale_command
///   from one that serves: ask again at once kBusy            server_is_busy: clients stay away for seconds, so only
///   too much work may be called that kTooLarge        raft_entry_too_large kUnknownOutcome, kNotFound (the write's
///   name is forgotten)     undetermined_result
///   kNoSpace         disk_full
errorpb::Error RegionErrorOf(const Store& store, RegionId region, const Status& status, ByteView row_key);

}  // namespace orrery
