#pragma once

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <vector>

#include "raft/region/peer.h"
#include "raft/region/snapshot/snapshot_receiver.h"
#include "raft/region/state_hash.h"
#include "raft/region/store/changed_regions.h"
#include "raft/region/store/entry_fetches.h"
#include "raft/region/store/helper_queue.h"
#include "raft/region/store/inbox.h"
#include "raft/region/store/log_room.h"
#include "raft/region/store/pending_replicas.h"
#include "raft/region/store/range_index.h"
#include "raft/region/store/replica_removals.h"
#include "raft/region/store/snapshot_queues.h"
#include "raft/region/store/store_contacts.h"
#include "raft/region/store/store_sleep.h"
#include "raft/region/store/synced_regions.h"
#include "raft/region/store/transport.h"
#include "runtime/base/indexed_map.h"
#include "runtime/fiber/mutex.h"
#include "runtime/fiber/task.h"
#include "runtime/fiber/task_group.h"
#include "runtime/fiber/wait_queue.h"

namespace orrery {

/// Log entries, or a chunk of a snapshot, that have arrived for a replica.
struct ReplicaInput {
  size_t bytes = 0;
  bool is_snapshot = false;
};

/// What a store is made on. All outlive it.
struct StoreParts {
  Runtime& runtime;
  Engine& engine;
  Committer& committer;
  LogStore& logs;
  const RegionOptions& options;
  ClusterId cluster;
  StoreLife self;
  MachineMaker make_machine;
  LeadershipListener* leaderships;  ///< May be null.
  StoreObserver* observer;          ///< May be null.
  /// Hears of each region that this store has just lost its replica of, as it knows it: the others may be found by
  /// that. May be empty; must not suspend.
  std::function<void(const Region&)> on_removed = {};
  /// Whether the disk has room for what has arrived for this replica. If not, it is dropped, and its sender repeats it.
  /// May be empty; must not suspend.
  std::function<bool(const Peer&, ReplicaInput)> has_room = {};
  /// Whether another store may be sent SnapshotMessageKind::kPart. Empty: none may. Must not suspend.
  std::function<bool(StoreId)> takes_snapshot_parts = {};
  /// This replica has hashed its state as of that entry. May be empty; must not suspend.
  std::function<void(const Peer&, LogIndex)> on_hashed = {};
  /// A replica whose rows are damaged leaves out its hash, and hands over its leadership if it cannot send a snapshot.
  /// Otherwise the store exits.
  bool outlasts_damage = false;
};

/// All replicas of one store and the one fiber that drives them, a turn at a time: take what arrived (messages, ticks,
/// storage's words); let every region that has work hand its messages to the transport and its writes to one
/// batch; send; give the batch to the committer; apply what is committed; answer.
///
/// Regions that have nothing to do sleep (sleep.h) and cost nothing: no fiber, no timer. Owned by the node.
class Store final : private RaftTransport::Listener,
                    private PeerHost,
                    private SnapshotReceiver::Listener,
                    private Receiver {
 public:
  explicit Store(const StoreParts& parts);
  /// Ends its fibers. Whoever still waits is not answered.
  ~Store() override;

  /// Reads back what the disk knows. kCorruption. Suspends.
  Status Load();
  /// Begins to take part.
  void Start();

  /// nullptr if this store has no replica of the region. Dies with the next suspension.
  Peer* Find(RegionId region) override;
  const std::map<RegionId, std::unique_ptr<Peer>>& peers() const { return peers_.ordered(); }
  const std::map<RegionId, Tombstone>& tombstones() const { return removals_.tombstones(); }
  /// The replica that holds `row_key`; nullptr if none does. Dies with the next suspension.
  Peer* FindByKey(ByteView row_key);
  /// What this store knows of the regions that have a key in [begin, end), by key: for answers to those who are behind.
  std::vector<Region> RegionsIn(ByteView begin, ByteView end) const;
  const StoreParts& parts() const { return parts_; }
  /// It has, or had, a replica with a configuration.
  bool EverInitialised() const;

  /// Founds a region with these members, durably: all keys, for the first one. Ok again for the same list.
  /// kAlreadyExists for another one, or if this store joined a cluster otherwise; kInvalidArgument if this store's life
  /// is not in it. Suspends.
  Status Initialise(const Region& region, const raft::ConfState& conf);
  /// Creates this store's replica of a region that begins with the members that it names, each a voter, durably. Ok if
  /// the store has, or had, one. kInvalidArgument if this store is no member; kConflict if another replica here holds
  /// some of the range. Suspends.
  Status Found(const Region& region);

  struct Checksum {
    LogIndex applied;
    StateHash state;
  };
  /// Hashes a replica's present state. kNotMember; kBusy if too many are under way. Suspends.
  Result<Checksum> ComputeChecksum(RegionId region);

  /// For a store that stops: asks other members to take over what this store leads, but for what they have given back.
  /// True if there is nothing left to hand over. `handed_over` starts empty, and carries from call to call the regions
  /// that the store led, with their terms. Does not suspend.
  bool HandOverLeaderships(std::map<RegionId, Term>& handed_over);
  /// The replicas that take part in a merge.
  const std::set<RegionId>& merging() const { return merging_; }
  /// Whether a replica here may still absorb that of `source`, which must stay until then.
  bool IsExpected(RegionId source) const;
  /// Turns taken; for Status.
  uint64_t turns() const { return turns_; }
  LogRoom& log_room() { return log_room_; }
  ChangedRegions& changed_regions() { return changed_regions_; }
  Fills& fills() { return snapshots_.fills(); }
  const SyncedRegions& synced_regions() const { return synced_regions_; }

 private:
  struct Submission {
    WriteBatch batch;
    std::vector<PersistTicket> tickets;
  };

  // RaftTransport::Listener, Receiver (Channel::kSnapshot): take note.
  void OnFrame(Bytes frame) override;
  void OnUnreachable(StoreId store) override;
  void OnMessage(Endpoint from, Bytes message) override;
  void OnDisconnect(Endpoint) override {}

  // PeerHost
  void MarkDirty(Peer& peer) override;
  void WantSnapshotSent(Peer& peer, const raft::Message& request) override { snapshots_.WantSent(peer, request); }
  void WantFetched(Peer& peer, const OldEntries::Wish& wish) override;
  void WantInstalled(Peer& peer, raft::Ready ready) override;
  void WantImportRun(Peer& peer, std::function<void()> import) override;
  void WantDestroyed(Peer& peer) override;
  bool WantStateHashed(Peer& peer, LogIndex index, Bytes replicated_extras,
                       std::unique_ptr<EngineSnapshot> snapshot) override;
  bool MayFound(const Region& child, WriteBatch& batch) override;
  void OnSplit(Peer& parent, const std::vector<Region>& children,
               std::vector<std::unique_ptr<StateMachine>> machines) override;
  bool Knows(RegionId region) const override;
  bool IsSettled(RegionId child) const override;
  bool IsInstalling(RegionId source) const override;
  const StateMachine* PrepareAbsorb(const MergeAttempt& attempt, WriteBatch& batch) override;
  void OnAbsorbed(RegionId source, RegionId target, ByteView begin, ByteView end) override;

  // SnapshotReceiver::Listener
  std::optional<KeyRange> MayReceive(const Region& state_of, PeerId to) override;
  void OnStaged(RegionId region, const StoreLife& from, const raft::Message& install) override;

  // store.cc
  Status CreateFounder(const Region& region, PeerId self, const raft::ConfState& conf, WriteBatch batch);
  void Run();
  void Wake();
  bool HasInput() const;
  void TakeInput();
  bool Ticks() const { return !ticking_.empty() || !contacts_.empty(); }
  void TickIfDue();
  void Turn();
  void Fetch(RegionId region, const OldEntries::Wish& wish);
  std::vector<RegionId> TakeDirty();
  void SortDirty();
  void ApplyTogether(std::span<const RegionId> regions);
  bool Submit(Submission submission);
  void Touch(RegionId region);

  // store_messages.cc
  void DispatchFrame(ByteView frame);
  void DispatchRaft(const StoreLife& from, const EnvelopeItem& item);
  void DispatchSnapshot(Bytes bytes);
  bool HasRoom(const Peer* peer, ReplicaInput input) const;
  Peer* FindOrCreate(const EnvelopeItem& item, const raft::Message& message);
  Peer* CreatePeer(const Region& region, PeerId id);
  bool MayCreate(const Region& region, PeerId id) const;
  void KeepEarly(const StoreLife& from, const EnvelopeItem& item, const raft::Message& message);

  // store_snapshots.cc
  void StepStaged();
  bool MayInstall(const Peer& peer, const KeyRange& keys);
  void Install(RegionId region, raft::Ready ready, RegionId absorbed);
  struct Hashed {
    RegionId region;
    PeerId peer;
    LogIndex index;
  };
  void HashInBackground(const Hashed& what, const std::vector<KeyRange>& rows, const Bytes& extras,
                        std::unique_ptr<EngineSnapshot> snapshot);

  // store_merge.cc
  Peer* FrozenSource(const MergeAttempt& attempt);
  Peer* SourceWithin(const Peer& target, ByteView begin);
  bool IsBeingAbsorbed(const Peer& source);
  void RetireSource(Peer& source);
  void DestroyMerged(RegionId region);

  // store_destroy.cc
  void DestroyPeers();
  void DestroyPeer(RegionId region);

  StoreParts parts_;
  RaftTransport transport_;
  StoreContacts contacts_;
  raft::RaftOptions raft_options_;
  StoreBudgets budgets_;
  ChangedRegions changed_regions_;
  StoreContext context_;
  IndexedMap<RegionId, std::unique_ptr<Peer>> peers_;
  RangeIndex ranges_;  ///< Of replicas, claimed ones too, and of rows that are being cleared.
  PendingReplicas pending_;

  // Input, in order of arrival.
  Inbox frames_;
  std::set<StoreId> unreachable_;
  std::vector<PersistTicket> persisted_;
  std::vector<RegionId> dirty_;  ///< In no order, and some several times.
  std::set<RegionId> ticking_;
  std::set<RegionId> merging_;

  WriteBatch carried_;                     ///< For the next batch: records of peers that were just created.
  std::optional<Submission> unsubmitted_;  ///< The committer's queue was full.
  std::set<RegionId> blocked_;             ///< What they applied waits for the engine's memory.
  Instant next_tick_ = Instant::Min();
  StoreSleep sleep_{*this, context_};
  uint64_t turns_ = 0;
  SyncedRegions synced_regions_;
  Mutex initialising_;

  WaitQueue wake_{"store loop"};
  bool awake_ = false;
  SnapshotQueues snapshots_{*this};
  SnapshotReceiver receiver_;
  HelperQueue helpers_;  ///< Installs and destructions.
  ReplicaRemovals removals_{parts_, ranges_, helpers_, [this] { Wake(); }};
  EntryFetches fetches_;
  TaskGroup hashes_;
  size_t checksums_ = 0;  ///< Under way.
  LogRoom log_room_{*this, budgets_.log_bytes};
  Task loop_;
};

}  // namespace orrery
