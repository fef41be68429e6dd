#pragma once

#include <memory>

#include "api/fence.h"
#include "api/region.h"
#include "raft/region/log/row_portions.h"
#include "runtime/base/bytes.h"
#include "runtime/base/ids.h"
#include "storage/engine.h"
#include "storage/write_batch.h"

namespace orrery {

/// Where a command stands in its region's log.
struct LogPosition {
  LogIndex index;
  Term term;
};

/// What became of a command once its entry was applied; its proposer hears it.
struct ApplyOutcome {
  /// kOk: it took effect by this entry. Anything else: it had no effect by this entry; why is the machine's to define,
  /// but for kEpochNotMatch, which the shell says of an entry that was proposed for an older version of the region.
  StatusCode code = StatusCode::kOk;
  LogIndex index;

  friend bool operator==(const ApplyOutcome&, const ApplyOutcome&) = default;
};

/// What a region replicates: turns commands into writes. A function of the log: equal entries give equal rows on every
/// replica, so it reads neither the engine nor a clock when it applies, and never suspends then. Whatever has to be
/// read is read by the leader before it proposes (docs/internals/architecture.md, "decide, then propose").
///
/// Rows of its own stand in ColumnFamily::kMeta below MachineKey(region, ...) (region_keys.h); everything else it
/// writes are rows within the region's range. The shell stores the applied index in the same batch, makes snapshots,
/// and hashes and destroys both kinds of rows. Owned by the region's peer.
class StateMachine {
 public:
  virtual ~StateMachine() = default;

  /// Takes over what its own rows hold: at a start, and when a snapshot has replaced them. kCorruption. Suspends.
  virtual Status Load(EngineReader& engine) = 0;

  /// Applies one command. Writes go to `out` now or in FinishBatch, until which `command` lives. kCorruption: the bytes
  /// are no command, and the replica stops.
  virtual Result<ApplyOutcome> Apply(const LogPosition& at, ByteView command, WriteBatch& out) = 0;
  /// Just before FinishBatch: gives the batch's rows away if they are many; else the result is empty. Writing them
  /// twice must do no harm. The commands live until the result has given its last row.
  virtual NextRows TakeManyRows() { return {}; }
  /// The batch ends with the entry at `last`: what Load needs must be in `out` now.
  virtual void FinishBatch(LogIndex last, WriteBatch& out) = 0;

  /// Appends, in one canonical form, the state that is not in rows of the region's range: replicas are compared by it.
  virtual void AppendReplicated(Bytes& out) const = 0;

  /// The region gave the range of `child` away by the entry just applied: makes the child's machine, and writes to
  /// `out` what its Load needs. Called between two batches.
  virtual std::unique_ptr<StateMachine> Split(const Region& child, WriteBatch& out) const = 0;

  /// After all children of a split were made: the region keeps [begin, end). Called between two batches.
  virtual void Shrink(ByteView /*begin*/, ByteView /*end*/, WriteBatch& /*out*/) {}

  /// The keys that are closed to clients, as of the last entry applied. Null if none ever were.
  virtual std::shared_ptr<const Fences> fences() const { return nullptr; }

  /// The region has absorbed that of `source` by the entry at `index`, and now has `version`: takes over its state, and
  /// writes to `out` what Load needs. Called between two batches. Only regions with data are merged.
  virtual void Absorb(const StateMachine& /*source*/, LogIndex /*index*/, uint64_t /*version*/, WriteBatch& /*out*/) {
    ORRERY_UNREACHABLE("this state machine cannot be merged");
  }
};

}  // namespace orrery
