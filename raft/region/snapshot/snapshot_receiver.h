#pragma once

#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>

#include "raft/region/snapshot/snapshot_message.h"
#include "raft/region/snapshot/transfer_places.h"
#include "runtime/fiber/task_group.h"
#include "runtime/fiber/wait_queue.h"
#include "storage/engine.h"

namespace orrery {

struct Runtime;
struct RegionOptions;

/// Takes the chunks of snapshots from other stores and stages them durably, one snapshot per region at a time; then
/// lets the store step Raft, which decides whether it wants it. Owned by the Store.
class SnapshotReceiver {
 public:
  class Listener {
   public:
    virtual ~Listener() = default;
    /// Whether a snapshot of the region `state_of` for `to` may be taken now. If so, the rows whose place it takes:
    /// those of its range, and what the replica here holds besides. Must not suspend.
    virtual std::optional<KeyRange> MayReceive(const Region& state_of, PeerId to) = 0;
    /// All chunks of a snapshot are staged: step `install`. On a fiber; must not suspend.
    virtual void OnStaged(RegionId region, const StoreLife& from, const raft::Message& install) = 0;
  };

  /// Makes the import for the keys of a fill, which is done when that import is complete. It may suspend.
  using BeginFill = std::function<Result<std::unique_ptr<RangeImport>>(RegionId, const KeyRange&)>;

  /// With `begin_fill`, it receives fills instead of snapshots.
  SnapshotReceiver(Runtime& runtime, Engine& engine, const RegionOptions& options, ClusterId cluster, StoreLife self,
                   Listener& listener, BeginFill begin_fill = {});
  ~SnapshotReceiver();

  /// kChunk, kPart or kProbe, as it came. Does not suspend.
  void OnChunk(Bytes bytes);

  bool HasStaged(RegionId region, LogIndex index, Term term) const;
  /// The region as of the staged state. Requires: HasStaged.
  const Region& StagedRegion(RegionId region) const;
  /// The keys whose rows it will replace. Requires: HasStaged.
  const KeyRange& StagedKeys(RegionId region) const;
  /// The staged content of the snapshot at (index, term); nullptr if it is not (or no longer) there.
  std::unique_ptr<RangeImport> TakeStaged(RegionId region, LogIndex index, Term term);
  /// Forgets what is staged or under way, unless it was taken.
  void Drop(RegionId region);

 private:
  struct Incoming {
    uint64_t stream = 0;
    StoreLife from;
    raft::Message install;
    Region state_of;
    KeyRange keys;
    uint64_t taken = 0;
    bool staged = false;
    Bytes parts;               ///< Of the chunk that is not complete yet.
    std::deque<Bytes> chunks;  ///< Messages not yet staged.
    WaitQueue work{"snapshot: chunks"};
    std::unique_ptr<RangeImport> import;
    Task fiber;
  };

  void OnProbe(const SnapshotMessage& probe, Bytes&& bytes);
  void Begin(const SnapshotMessage& message, raft::Message install, KeyRange keys);
  void Run(RegionId region, Incoming& incoming);
  /// False if the snapshot is of no use any more.
  bool StageOne(RegionId region, Incoming& incoming);
  Status Take(const SnapshotMessage& message, Incoming& incoming);
  void Finish(RegionId region, Incoming& incoming);
  void TellGivenUp(RegionId region, const Incoming& incoming);
  void Answer(const SnapshotMessage& message, SnapshotMessageKind kind, uint64_t taken, bool complete);

  Runtime& runtime_;
  Engine& engine_;
  const RegionOptions& options_;
  ClusterId cluster_;
  StoreLife self_;
  Listener& listener_;
  BeginFill begin_fill_;
  TransferPlaces places_;
  std::map<RegionId, std::unique_ptr<Incoming>> incoming_;
  std::vector<std::unique_ptr<Incoming>> finished_;  ///< Their fibers have ended, or are about to.
};

}  // namespace orrery
