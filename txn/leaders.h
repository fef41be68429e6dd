#pragma once

#include <algorithm>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <vector>

#include "raft/kv/command.h"
#include "raft/region/leadership.h"
#include "txn/change_index.h"
#include "txn/latches.h"
#include "txn/lock_table.h"
#include "txn/lock_waits.h"
#include "txn/mvcc/key_state.h"

namespace orrery {
struct Runtime;
}

namespace orrery::txn {

/// One leadership as commands see it, which may outlive it.
struct Led {
  Leadership* leadership = nullptr;  ///< Null once it has ended.
  /// The store knows of all reads that earlier leaders have answered. Until then it cannot choose commit timestamps.
  bool knows_reads = false;
  /// Of the region's machine, as of its last entry.
  const GarbagePoints* garbage = nullptr;
  Timestamp adopted;  ///< A safe point that holds although the region's log may lack it.
  /// The region's version when the leadership last asked the placement driver for the safe point. Earlier leaders, also
  /// of regions that it has absorbed, may have adopted that without a trace.
  std::optional<uint64_t> asked_at_version;
  size_t proposals = 0;  ///< Of transactional commands, whose fate is not yet known.
  /// Of all commit timestamps in the region, as far as the store knows: if it knows of earlier reads, it is the
  /// greatest.
  Timestamp newest_version;
  uint64_t last_untimed_read = 0;  ///< The store's count of untimed reads at the latest one in this region.
  ChangeIndex changes;

  /// The points that hold for its commands. Both require that the leadership goes on.
  GarbagePoints points() const { return {.safe = std::max(garbage->safe, adopted), .removed = garbage->removed}; }
  bool knows_safe_point() const { return asked_at_version == leadership->region().epoch.version; }
};

/// A reader of a region's newest state who has no timestamp (raft/models/local.cc).
struct UntimedRead {
  std::shared_ptr<Led> led;
  uint64_t latch_releases = 0;  ///< When its snapshot was taken.
};

/// A command's turn at its keys: nobody else decides on them until it is destroyed. For these keys, the state that it
/// reads is that as of the log's end.
class Turn {
 public:
  /// Requires: the leadership goes on. `lock_waits` outlives it.
  Turn(std::shared_ptr<Led> led, Latches::Hold hold, LockWaits& lock_waits);

  const RegionSnapshot& snapshot() const { return snapshot_; }
  /// As of the snapshot, or later.
  const GarbagePoints& garbage() const { return garbage_; }
  /// Whether a transaction that has left no trace has never been here. Else kNotFound: the trace may have been removed.
  Status CheckRemembered(Timestamp start) const;

  /// Ok as long as a decision on what was read counts; ask after each suspension. kNotLeader, kEpochNotMatch;
  /// kUnavailable: old versions were given up meanwhile, so decide anew.
  Status Check() const;

  /// Makes the changes, all or none, and returns once they are applied. Checks and proposes before it suspends. An
  /// answer that changes nothing is a read: without rows it makes sure that this store led after the command had come.
  /// Errors certainly had no effect, but for kUnknownOutcome. kTooLarge: no entry of the log may be as large.
  /// kBusy: a fence closes one of the keys.
  Status Apply(const std::vector<RowChange>& rows, Deadline deadline);
  /// As Apply, for rows that remove history: the region remembers `erased`. Requires: there are some.
  Status Erase(const std::vector<RowChange>& rows, const ErasedRange& erased);
  /// Moves the region's garbage points on, in the same way.
  Status RaiseGarbage(const GarbagePoints& points);
  /// Proposes a change of the region's fences, in the same way. Requires: it is valid.
  Status ChangeFence(const Fence& change);
  /// As Apply, for rows within the fence of a job. kConflict unless that is still as in `fence`, and in `phase`.
  Status ApplyForJob(const Fence& fence, FencePhase phase, const std::vector<RowChange>& rows);

 private:
  friend class Leaders;

  Status Confirm(Deadline deadline);
  Status CheckOpen(const std::vector<RowChange>& rows) const;
  Status Write(const std::vector<RowChange>& rows, const ErasedRange* erased = nullptr);
  Status Propose(Bytes command);

  std::shared_ptr<Led> led_;
  Latches::Hold hold_;
  ChangeIndex::Visit visit_;
  LockWaits* lock_waits_;
  Term term_;
  GarbagePoints garbage_;
  uint64_t last_untimed_read_;  ///< Later ones were of other keys.
  RegionSnapshot snapshot_;
};

/// What the transaction has to know of a key that it may have been at. kNotFound as Turn::CheckRemembered. Suspends.
Result<KeyState> ReadRemembered(const Turn& turn, ByteView row_key, Timestamp start);

/// The leaderships of this store, and what its transactional commands share. Owned by the node; hears of leaderships
/// from the store's loop.
class Leaders final : public LeadershipListener {
 public:
  /// Finds the points of the region's machine on this store, which outlive the leadership.
  using GarbageOf = std::function<const GarbagePoints&(RegionId)>;

  Leaders(Runtime& runtime, GarbageOf garbage_of);

  /// Asks the placement driver for a timestamp. Suspends.
  using GetTimestamp = std::function<Result<Timestamp>(Deadline)>;
  /// For TakeTimestamp and what needs it. `get_timestamp` stays usable while anybody calls those.
  void UseTimestamps(GetTimestamp get_timestamp) { get_timestamp_ = std::move(get_timestamp); }
  /// A fresh timestamp. Commits that this store chooses from now on lie above it, and so above all reads so far.
  /// Errors of the placement driver's client. Suspends.
  Result<Timestamp> TakeTimestamp(Deadline deadline);
  /// Whether every transaction that begins from now on is known to see a commit at `commit`.
  bool IsVisible(Timestamp commit) const { return commit <= newest_timestamp_.Next(); }
  /// Learns for each leadership, once it has begun, up to when earlier leaders may have answered reads. For a fiber of
  /// its own: never returns. Where nobody runs it, transactions commit in two phases only.
  void LearnReads();

  /// From now on all regions of this store refuse reads below `safe`, and new locks of transactions that began at or
  /// before it. Requires: the placement driver has logged it.
  void AdoptSafePoint(Timestamp safe);
  Timestamp safe_point() const { return safe_point_; }
  /// From now on a leadership accepts locks only once it has the placement driver's safe point. `get_safe_point` reads
  /// that linearizably, and stays usable while LearnSafePoints runs.
  void UseSafePoints(GetTimestamp get_safe_point) { get_safe_point_ = std::move(get_safe_point); }
  /// Asks for it whenever a leadership begins or its range changes. For a fiber of its own: never returns.
  void LearnSafePoints();

  /// For a snapshot of the region that was taken under the lease, since the last suspension. Nothing: it may hold a
  /// version that a new transaction would not see.
  std::optional<UntimedRead> BeginUntimedRead(RegionId region) const;
  /// Call it before each read of the rows [begin, last] from that snapshot. False: the reader needs a timestamp.
  bool AdmitUntimedRead(const UntimedRead& read, ByteView begin, ByteView last);
  /// Takes a timestamp if the keys of `turn` may have had an untimed read since the last one. May suspend.
  void CoverUntimedReads(const Turn& turn, Deadline deadline);
  /// Whether a commit timestamp above LockTable::largest_read() is above all reads of the keys of `turn`.
  bool MayChooseCommits(const Turn& turn) const {
    return turn.led_->knows_reads && turn.last_untimed_read_ <= covered_reads_;
  }

  /// Waits for its turn at `row_keys`. kNotLeader, kEpochNotMatch (the region does not hold all of them), kBusy,
  /// kTimeout. Suspends.
  Result<Turn> Begin(RegionId region, std::vector<Bytes> row_keys, Deadline deadline);
  /// The same for a command that may lock keys. kUnavailable: the leadership does not know the safe point yet.
  Result<Turn> BeginLocking(RegionId region, std::vector<Bytes> row_keys, Deadline deadline);

  Runtime& runtime() { return runtime_; }
  LockTable& lock_table() { return lock_table_; }
  LockWaits& lock_waits() { return lock_waits_; }
  /// What this store leads. The pointers stay good; the leaderships may end.
  std::vector<std::pair<RegionId, std::shared_ptr<const Led>>> led() const;
  /// One of them. kNotLeader.
  Result<std::shared_ptr<Led>> Find(RegionId region) const;

  void OnLeadershipBegins(Leadership& leadership) override;
  void OnRegionChanged(const Region&) override { WantSafePoint(); }
  void OnLeadershipEnds(RegionId region) override;

 private:
  void WantSafePoint();

  Runtime& runtime_;
  GarbageOf garbage_of_;
  GetTimestamp get_timestamp_;
  GetTimestamp get_safe_point_;
  Timestamp newest_timestamp_;
  Timestamp safe_point_;
  uint64_t untimed_reads_ = 0;
  uint64_t covered_reads_ = 0;  ///< So many of them came before a timestamp was asked for and received.
  Latches latches_;
  LockTable lock_table_;
  LockWaits lock_waits_;
  std::map<RegionId, std::shared_ptr<Led>> led_;
  std::vector<std::shared_ptr<Led>> new_;  ///< Do not know of earlier reads yet.
  Condition begun_{"new leaderships"};
  bool wants_safe_point_ = false;
  Condition safe_point_wanted_{"safe point wanted"};
  Condition safe_point_learned_{"safe point"};
};

}  // namespace orrery::txn
