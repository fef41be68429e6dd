#pragma once

#include <concepts>
#include <memory>
#include <optional>
#include <vector>

#include "raft/core/raft.h"
#include "raft/region/budget.h"
#include "raft/region/fill.h"
#include "raft/region/follower_watch.h"
#include "raft/region/hash_check.h"
#include "raft/region/leadership.h"
#include "raft/region/log/apply_queue.h"
#include "raft/region/log/group_storage.h"
#include "raft/region/log/log_retention.h"
#include "raft/region/options.h"
#include "raft/region/peer_routes.h"
#include "raft/region/proposals.h"
#include "raft/region/reads.h"
#include "raft/region/sleep.h"
#include "raft/region/split.h"
#include "raft/region/state_hash.h"
#include "raft/region/state_machine.h"
#include "raft/region/store/envelope.h"
#include "raft/region/vote_resender.h"
#include "runtime/base/time.h"
#include "runtime/fiber/wait_queue.h"
#include "storage/committer.h"
#include "storage/engine.h"
#include "storage/raft_log/log_store.h"

namespace orrery {

struct Runtime;
class ChangedRegions;
class Peer;
class RaftTransport;
class StoreContacts;
class StoreObserver;

/// Makes the state machine of a region that begins here.
using MachineMaker = std::function<std::unique_ptr<StateMachine>(RegionId)>;

/// What a store lends its peers. Outlives them.
struct StoreContext {
  Runtime& runtime;
  Engine& engine;
  Committer& committer;
  LogStore& logs;
  const RegionOptions& options;
  const raft::RaftOptions& raft;  ///< Those of `options`, with the store's probes and the region's part of the cache.
  StoreBudgets& budgets;
  ClusterId cluster;
  StoreLife self;
  uint64_t boot;  ///< A number that each start of the store draws; never 0.
  const MachineMaker& make_machine;
  RaftTransport& transport;
  StoreContacts& contacts;
  ChangedRegions& changed_regions;
  LeadershipListener* leaderships;  ///< May be null.
  StoreObserver* observer;          ///< May be null.
};

/// What a peer cannot do alone. Called from within the peer's methods: implementations take note and act later, except
/// where said.
class PeerHost {
 public:
  virtual ~PeerHost() = default;

  /// The peer has work for the next turn.
  virtual void MarkDirty(Peer& peer) = 0;
  /// Raft wants `request.to` to have a snapshot.
  virtual void WantSnapshotSent(Peer& peer, const raft::Message& request) = 0;
  /// Entries that are not in memory are to be sent or applied: read them, then call Peer::OnFetched.
  virtual void WantFetched(Peer& peer, const OldEntries::Wish& wish) = 0;
  /// Raft accepted the staged snapshot that `ready` names: install it, then call Peer::OnInstalled.
  virtual void WantInstalled(Peer& peer, raft::Ready ready) = 0;
  /// Run `import`, which suspends, on a fiber that only the end of the store interrupts.
  virtual void WantImportRun(Peer& peer, std::function<void()> import) = 0;
  /// The replica is no member any more, or was replaced: destroy it.
  virtual void WantDestroyed(Peer& peer) = 0;
  /// Hash `snapshot`, the state as of `index`, and call Peer::OnStateHashed. False: too much is being hashed, it never
  /// will.
  virtual bool WantStateHashed(Peer& peer, LogIndex index, Bytes replicated_extras,
                               std::unique_ptr<EngineSnapshot> snapshot) = 0;
  /// Whether this store may found a replica of a child: not if it has given one up. Then the child's rows must go,
  /// which `batch` will say. Answered at once.
  virtual bool MayFound(const Region& child, WriteBatch& batch) = 0;
  /// The split was applied and its children's records are in the engine. Acted upon at once: the parent gave up their
  /// ranges, and they begin. `machines` has one for each child; null: this store has given that child up, and its rows
  /// go.
  virtual void OnSplit(Peer& parent, const std::vector<Region>& children,
                       std::vector<std::unique_ptr<StateMachine>> machines) = 0;
  /// Whether this store has, or had, a replica of a region with this id. Answered at once.
  virtual bool Knows(RegionId region) const = 0;
  /// Whether a leader of the child has committed something that this store's replica heard of, or the replica is gone.
  /// Answered at once.
  virtual bool IsSettled(RegionId child) const = 0;
  /// Returns this store's replica of the region, or null if it has none. Answered at once.
  virtual Peer* Find(RegionId region) = 0;
  /// Whether this store's replica of `source` is installing a snapshot: its target waits meanwhile. Answered at once.
  virtual bool IsInstalling(RegionId source) const = 0;
  /// The machine of the frozen source of `attempt`, whose tombstone goes into `batch`. Null if this store has no such
  /// replica. Answered at once.
  virtual const StateMachine* PrepareAbsorb(const MergeAttempt& attempt, WriteBatch& batch) = 0;
  /// That batch is in the engine. Acted upon at once: the source ends, and the target holds `begin` to `end`.
  virtual void OnAbsorbed(RegionId source, RegionId target, ByteView begin, ByteView end) = 0;
};

/// Entries of one peer in a turn's batch: tell it when they are durable.
struct PersistTicket {
  RegionId region;
  PeerId peer;
  raft::ReadyNumber number;
};

/// What a leader hint is made of.
struct LeaderHint {
  StoreId store;  ///< Invalid if unknown.
  Term term;
};

/// One replica of one region on one store: shell of one raft::Raft and one StateMachine. No fiber and no timer of its
/// own; the store's loop drives it. Every method stands in the file of its operation: peer.cc, ready.cc, apply.cc,
/// membership.cc, snapshot.cc, log_gc.cc, consistency.cc, split_region.cc, merge_region.cc, fill.cc. Nothing suspends,
/// but for what says so.
class Peer final : public Leadership {
 public:
  using ReadDone = Callback<void(Status)>;
  using SnapshotDone = Callback<void(Result<RegionSnapshot>)>;

  /// The peer whose records stand in `log`. Call Load before anything else.
  Peer(const StoreContext& context, PeerHost& host, GroupLog& log);
  ~Peer() override;

  /// Reads back what the store knows of it. kCorruption. Suspends.
  Status Load();
  /// A peer that has never been: it waits for a snapshot. Its record goes into `batch`; `claimed` says which keys it
  /// will hold as far as the leader knows that introduced it.
  void InitNew(WriteBatch& batch, PeerId id, const Region& claimed);
  /// A founder of a region that a split has just made: its records stand in the log. Does not suspend.
  Status LoadChild(std::unique_ptr<StateMachine> machine);
  /// Tells the local children of the last split, if it is not settled, that this replica is their parent.
  void LinkChildren();

  // --- In: peer.cc, membership.cc, ready.cc, split_region.cc ------------------------------------------------------

  /// One tick of the store's clock.
  void Tick();
  /// A message from a peer on the store `from`.
  void Step(const StoreLife& from, const raft::Message& message);

  /// Leader: proposes a command as Leadership::Propose does. Who does not decide by a Leadership may also call it:
  /// kNotLeader then, from within this call.
  void Propose(Bytes command, ProposeDone done) override;
  /// Calls `done` with ok when whatever this replica has applied by then includes everything that was acknowledged
  /// before this call. kNotLeader, kBusy, kTimeout.
  void ReadBarrier(Deadline deadline, ReadDone done);
  /// Calls `done` with a state that includes everything that was acknowledged before this call: at once where the lease
  /// allows it. Errors as ReadBarrier.
  void Read(Deadline deadline, SnapshotDone done);
  /// The state that Read would give at once; nullopt if it would not.
  std::optional<RegionSnapshot> TryRead();

  /// Leader: a follower is about to wait for what is in the log now, so it is told of its commit without delay.
  void AnnounceCommit();
  /// Suspends until more is applied, the replica is destroyed or the deadline passes. Look the peer up again
  /// afterwards.
  void AwaitApply(Deadline deadline);

  /// Leader: divides the region: `parts` as in RegionCommand. `done` as in Leadership::Propose, and kInvalidArgument
  /// for keys and ids that do not fit, kConflict while the members change or an earlier split is not settled.
  void Split(std::vector<SplitPart> parts, ProposeDone done);
  /// Leader: proposes a step of a merge (merge.h). `done` as in Leadership::Propose; the outcome is kConflict if the
  /// step did not fit the region's state.
  void ProposeMerge(MergeStep step, const MergeAttempt& attempt, ProposeDone done);
  /// Leader: has every replica hash its state as of one entry, whose index the outcome names. `done` as in Propose.
  void ProposeHash(ProposeDone done);
  /// kBusy: it may yet come. kCompacted: this replica has skipped that entry's hash, or forgotten it.
  Result<StateHash> StateHashAt(LogIndex index) const;

  /// Leader: where the next proposal will stand. What waits goes before it; holds until the next suspension.
  LogIndex NextProposalIndex();
  /// Leader: proposes a change. As raft::Raft::ProposeConfChange; kConflict while a split is not settled.
  Result<LogIndex> ProposeConfChange(const raft::ConfChange& change);
  Status TransferLeader(PeerId target);
  /// The follower with the longest log that may lead; invalid if there is none.
  PeerId BestTransferTarget() const;
  /// Leader: proposes to cut the log now, keeping nothing that everybody has.
  Status ForceCompact();
  /// Truncates this replica's log without a command, as LogRetention::GiveUp says. A sleeping replica stays asleep.
  void GiveUpLog();
  /// A founder campaigns without waiting for its timeout: its region has no leader yet.
  void CampaignAsFounder();
  void ReportUnreachable(StoreId store);
  void ReportSnapshotStatus(PeerId peer, bool delivered);
  /// What OldEntries::Read gave for a wish from `begin` on.
  void OnFetched(LogIndex begin, std::vector<raft::Entry> entries);
  /// The snapshot that WantInstalled named is durable. Suspends (reads the state machine back).
  Status OnInstalled(const raft::Ready& ready);
  /// Writes what the installation of `ready` needs besides the content. `state_of`: the region as of the snapshot.
  void PutInstalled(WriteBatch& batch, const raft::Ready& ready, const Region& state_of);
  void OnStateHashed(LogIndex index, const Result<StateHash>& state);
  /// A member on another store says that this peer was removed.
  void OnRemovedNotice();
  /// Asks the members of `known`, a state of this region, whether this peer was removed.
  void AskMembersWhetherRemoved(const Region& known);
  /// The peer `asks` on another store has heard nothing for long: it is told if it was removed.
  void OnQuestion(const StoreLife& from, PeerId asks);
  /// The replica is about to be destroyed: whoever waits is answered.
  void Retire();

  // --- Fills: fill.h, fill.cc ---------------------------------------------------------------------------------------

  /// Leader: proposes no command until EndFill or the end of the leadership. Returns the last entry of the log. Fails
  /// with kNotLeader or kBusy.
  Result<LogIndex> HoldForFill();
  /// Leader: ends the hold with the fill's seal, or with an entry that drops its rows. `done` is called as in Propose;
  /// the outcome is kConflict unless rows were sealed. `seals` requires that every member has imported the rows.
  void EndFill(bool seals, ProposeDone done);
  /// Begins to finish the staged imports `rows`, which replace `keys`. Returns false unless the replica has applied
  /// exactly the entry `after` and is idle. When fill().importing ends, fill().unsealed tells whether it has the rows.
  bool TryImportFill(LogIndex after, const KeySpan& keys, std::vector<std::shared_ptr<RangeImport>> rows);
  const FillState& fill() const { return fill_; }

  // --- Sleep: sleep.h, sleep.cc -------------------------------------------------------------------------------------

  bool asleep() const { return sleep_.asleep(); }
  /// Makes the store notice when the stores of other members fall silent. IsAbsent then tells which have.
  void WatchMembers();
  bool IsAbsent(PeerId member) const;
  /// Something is to be done here: it sleeps no more, and not before it was idle for a while again.
  void Wake(WakeCause cause);
  /// The leader, on the store `from`, asks this peer to sleep.
  void OnAskedToSleep(const StoreLife& from, const SleepNote& note);
  /// A member sleeps and follows this peer. False if it must not: this peer leads no more, or the member is none.
  bool OnMemberAsleep(const StoreLife& from, const SleepNote& note);
  /// The peer that this one follows says that it leads no more, or a member that follows this one was woken.
  void OnOtherAwake(const SleepNote& note);
  /// The store has fallen silent, is heard again, or was started anew.
  void OnStoreChanged(const StoreLife& store, WakeCause cause);
  /// Leader: whether the member has answered lately, or sleeps on a store that does.
  bool IsInTouch(const raft::Progress& member) const;
  /// If it sleeps and follows, tells its leader so: see SleepState.
  void ConfirmSleep();

  // --- A turn -----------------------------------------------------------------------------------------------------

  /// Hands what waits to Raft and takes its Readies: messages go to the transport, writes into `batch`.
  void CollectReady(WriteBatch& batch, std::vector<PersistTicket>& tickets);
  /// Applies what is committed and answers.
  void ApplyCommitted();
  /// Builds the next batch, and returns its writes if they change only rows, so that they can reach the engine with
  /// those of other regions; else null. Call OnOfferedApplied once they have. Otherwise ApplyCommitted writes them.
  const WriteBatch* OfferApplyBatch();
  void OnOfferedApplied() { FinishApplyBatch(apply_queue_.TakePending()); }
  /// Everything up to `number` is durable.
  void OnPersisted(raft::ReadyNumber number);
  bool NeedsTick() const;
  bool HasWork() const;
  /// It has work, or waits for something that nobody tells it: look at it after each tick.
  bool WantsTurn() const;

  // --- Looking (region, term, Snapshot and Confirm are Leadership's) -----------------------------------------------

  const Region& region() const override { return region_; }
  Term term() const override { return raft_->term(); }
  RegionSnapshot Snapshot() override;
  const Fences* fences() const override { return AppliedFences().get(); }
  void Confirm(Deadline deadline, ReadDone done) override;

  RegionId region_id() const { return log_.region(); }
  PeerId id() const { return storage_.record().self; }
  const raft::Raft& raft() const { return *raft_; }
  bool is_leader() const { return raft_->role() == raft::Role::kLeader; }
  /// Has a configuration: by Initialise, a split or a snapshot.
  bool initialised() const { return !conf().members.empty(); }
  /// Of the state that readers see.
  LogIndex applied() const { return applied_; }
  /// As of applied().
  const raft::ConfState& conf() const { return record_.conf; }
  /// The position of the last change of the membership that somebody asked for: leaving a joint configuration only ends
  /// one. After a start or an install, when that is not known, the position as of which the state was taken.
  LogIndex conf_since() const { return conf_since_; }
  /// The engine, with this region's rows as of applied().
  std::unique_ptr<EngineSnapshot> AppliedState();
  /// What AppliedState is of.
  raft::SnapshotMeta AppliedMeta() const { return {.index = applied_, .term = applied_term_, .conf = conf()}; }
  LeaderHint Leader() const;
  Status NotLeader() const;
  /// True while engine and state machine both are exactly as of applied(): always but while a batch waits for memory,
  /// or is written in portions.
  bool settled() const { return !apply_queue_.has_pending(); }
  /// Whether the engine may hold rows that Snapshot does not show yet.
  bool applies_in_portions() const {
    return fill_.before != nullptr || (!settled() && apply_queue_.pending().portions != nullptr);
  }
  /// No split whose children could be lost with this replica's log (docs/internals/architecture.md, "Splits and
  /// replicas").
  bool SplitSettled() const;
  /// Whether a snapshot for `member` may skip the last split: it is settled, or its children need that member's vote.
  bool MaySkipSplit(PeerId member) const;
  /// As of applied().
  const MergeState& merge() const { return merge_; }
  bool frozen() const { return merge_.role == MergeRole::kFrozen; }
  /// While a proposer is answered: how long its command had waited before it was given to Raft.
  Duration proposal_queued_for() const { return proposals_.queued_for(); }
  bool installing() const { return installing_; }
  bool stopped() const { return stopped_; }
  /// Encoded state of the machine and configuration as of applied(), for hashing beside the rows.
  Bytes ReplicatedExtras() const;
  const StateMachine& machine() const { return *machine_; }
  /// The machine as the class that the store's MachineMaker makes for this region; aborts for any other. The reference
  /// dies when a snapshot is installed: do not keep it across a suspension.
  template <std::derived_from<StateMachine> Machine>
  const Machine& machine_as() const {
    const auto* typed = dynamic_cast<const Machine*>(machine_.get());
    ORRERY_ASSERT(typed != nullptr);
    return *typed;
  }
  uint64_t log_bytes() const { return retention_.bytes(); }
  /// The part of log_bytes() that is not waiting to be truncated.
  uint64_t kept_log_bytes() const { return retention_.kept_bytes(); }
  /// Of a leader; else empty.
  const std::vector<FollowerWatch::Follower>& followers() const { return followers_.followers(); }

 private:
  /// Stores read the placement driver's state from their own replicas, so nothing about it is deferred.
  bool IsEager() const { return region_id() == kPdRegion; }

  // peer.cc
  void Begin(std::unique_ptr<StateMachine> machine);
  void SetRegion();
  void AnnounceLeadership();
  void EndLeadership();

  // ready.cc
  void TakeOneReady(WriteBatch& batch, std::vector<PersistTicket>& tickets);
  void OnSoftState(const raft::SoftState& state);
  void StepDown();
  void SendAll(const std::vector<raft::Message>& messages);
  void SendOne(const raft::Message& message);
  bool MayBeUnknown(PeerId peer) const;
  void AfterStep();
  bool StopIfFailed();
  void StopStore(const Status& why);

  // sleep.cc
  bool IsIdle() const;
  void WakeByMessage(PeerId from);
  void AskToSleep();
  void SettleSleep();
  void SettleLeadersSleep();
  void FallAsleep();
  void SendSleepNote(EnvelopeItemKind kind, PeerId to, uint64_t round);

  // apply.cc
  bool MayApply() const;
  bool WantsToApply() const;
  bool BuildPending();
  std::shared_ptr<const Fences> AppliedFences() const;
  bool BuildApplyBatch(ApplyBatch& batch);
  Status ApplyEntry(ApplyBatch& batch, const raft::Entry& entry);
  Status ApplyCommands(ApplyBatch& batch, AppliedEntry& applied, ByteView payload);
  Status ApplyShellCommand(ApplyBatch& batch, AppliedEntry& applied, ByteView payload);
  void ApplyConfChange(ApplyBatch& batch, LogIndex index);
  RegionRecord& Changed(ApplyBatch& batch) const;
  bool WriteApplyBatch();
  bool WasWritten(const Status& written);
  void FinishApplyBatch(ApplyBatch batch);
  void DropUnapplied();

  // split_region.cc
  ApplyOutcome ApplySplit(ApplyBatch& batch, LogIndex index, const RegionCommand& command);
  void PutChildren(ApplyBatch& batch);
  void LookAtSplit();
  /// The members that have the last split have had time to elect its children's leaders, and have not.
  bool SplitIsStuck() const;
  /// Returns the local parent, or null once it has settled the split or changed members, or this log has an entry.
  Peer* UnsettledParent() const;
  /// Whether this candidate's request may create an empty replica of `founder`.
  bool MayIntroduceTo(PeerId founder) const;
  /// Whether a child of the last split can begin on `store` without keeping that split from being committed again.
  bool MayChildBeginOn(StoreId store) const;
  void NoteEmptyVoter(StoreId store);

  // merge_region.cc
  Status LoadMerge();
  ApplyOutcome ApplyMerge(ApplyBatch& batch, LogIndex index, const RegionCommand& command);
  Status PutMerge(ApplyBatch& batch);
  void AdoptMerge(const ApplyBatch& batch);
  void RestartLeadership();
  bool AwaitsSource() const;
  static Status Frozen();

  // fill.cc
  Status LoadFill();
  void TickFill();
  bool OwesEndOfFill() const;
  void DropUnsealed();
  void RunImport(std::function<Status()> work);
  Result<ApplyOutcome> ApplyEndOfFill(ApplyBatch& batch, LogIndex index, const RegionCommand& command);

  // membership.cc
  void AdoptConf(LogIndex since);
  bool SenderIsKnown(const StoreLife& from, const raft::Message& message);
  bool WasRemoved(PeerId peer) const;
  void AskWhetherRemoved();

  // log_gc.cc
  void TickLogGc();
  bool CompactForSleep();
  void CompactIfWanted(WriteBatch& batch);

  // consistency.cc
  void TickConsistency();
  void HashState();
  void ProposeOwn(
      const RegionCommand& command, Proposals::Done done = [](Result<ApplyOutcome>) {});
  void ProposePeriodic(const RegionCommand& command);

  const StoreContext& context_;
  PeerHost& host_;
  GroupLog& log_;
  GroupStorage storage_;
  std::unique_ptr<raft::Raft> raft_;
  std::unique_ptr<StateMachine> machine_;
  Proposals proposals_;
  Reads reads_;
  SleepState sleep_;
  VoteResender vote_resender_;
  ApplyQueue apply_queue_;
  WaitQueue applied_waiters_{"peer: applied"};
  LogRetention retention_;
  HashCheck hash_check_;

  RegionRecord record_;  ///< As of applied_; the one in storage_ may be ahead while a batch waits.
  Region region_;        ///< The same, as everybody names it.
  std::shared_ptr<const Region> shared_region_;  ///< A copy for snapshots, made on demand.
  LogIndex applied_;
  Term applied_term_;
  Term noted_term_;  ///< The last one that ChangedRegions has heard of.
  LogIndex conf_since_;
  SplitProgress split_;
  MergeState merge_;
  FillState fill_;
  PeerRoutes routes_;
  uint8_t periodic_kinds_ = 0;  ///< One bit for each RegionCommandKind that ProposePeriodic has under way.
  bool announced_ = false;      ///< The listener knows of this leadership.

  raft::ReadyNumber persisted_;  ///< The last one Raft was told of.
  uint32_t unheard_ticks_ = 0;   ///< Of a learner: since anybody last spoke to it.
  FollowerWatch followers_;

  bool installing_ = false;
  bool stopped_ = false;
  raft::RaftView last_view_;
};

}  // namespace orrery
