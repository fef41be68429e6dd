#pragma once

#include "api/region.h"
#include "raft/region/region_snapshot.h"
#include "raft/region/state_machine.h"
#include "runtime/base/callback.h"
#include "runtime/base/time.h"

namespace orrery {

/// One leadership of one region by this store, in one term: what whoever decides there works with. It begins when the
/// leader has applied an entry of its own term (so its state holds everything that earlier leaders acknowledged) and
/// ends with LeadershipListener::OnLeadershipEnds, at the latest when the replica learns of a later term. Nothing here
/// suspends.
class Leadership {
 public:
  using ProposeDone = Callback<void(Result<ApplyOutcome>)>;

  virtual ~Leadership() = default;

  /// As of the applied state.
  virtual const Region& region() const = 0;
  virtual Term term() const = 0;
  /// The applied state. It may lack entries that are in the log already.
  virtual RegionSnapshot Snapshot() = 0;

  /// Those of Snapshot(). Null if there never were any. Valid until the loop's next turn.
  virtual const Fences* fences() const { return nullptr; }

  /// Appends a command to the region's log. `done` is called once, never from within this call: with the outcome once
  /// it is applied; kEpochNotMatch, kNotLeader or kBusy (certainly no effect); kUnknownOutcome (the term was lost
  /// first). Commands take effect in the order of the calls, and if one has certainly no effect, none of those proposed
  /// behind it and not yet replicated has: a decision may build on what was proposed before it.
  virtual void Propose(Bytes command, ProposeDone done) = 0;

  /// Calls `done` with ok once it is certain that this store led at some moment after this call: by its lease, or by a
  /// quorum. kNotLeader, kBusy, kTimeout.
  virtual void Confirm(Deadline deadline, Callback<void(Status)> done) = 0;
};

/// Hears which regions this store leads. Called by the store's loop: implementations must not suspend.
class LeadershipListener {
 public:
  virtual ~LeadershipListener() = default;

  /// `leadership` lives until OnLeadershipEnds for its region.
  virtual void OnLeadershipBegins(Leadership& leadership) = 0;
  /// The range or the members changed; everything proposed before was applied or answered.
  virtual void OnRegionChanged(const Region& region) = 0;
  /// Proposals not yet answered get their answers within this call or before it.
  virtual void OnLeadershipEnds(RegionId region) = 0;
};

}  // namespace orrery
