#include "raft/region/peer.h"

#include "raft/region/observer.h"
#include "raft/region/store/changed_regions.h"
#include "runtime/base/assert.h"
#include "runtime/base/error_site.h"
#include "runtime/base/probe.h"
#include "runtime/clock.h"
#include "runtime/runtime.h"
#include "storage/key_codec.h"

// A peer's beginning, and what its leadership offers to others.

namespace orrery {
namespace {

constexpr ErrorSite kReadErrors("error.region.read", {StatusCode::kBusy, StatusCode::kNotLeader, StatusCode::kTimeout});
constexpr ErrorSite kConfirmErrors("error.region.confirm",
                                   {StatusCode::kBusy, StatusCode::kNotLeader, StatusCode::kTimeout});

}  // namespace

Peer::Peer(const StoreContext& context, PeerHost& host, GroupLog& log)
    : context_(context),
      host_(host),
      log_(log),
      storage_(log),
      proposals_(context.options, context.budgets, context.runtime.probes, context.runtime.clock),
      reads_(context.runtime, context.options, context.observer, log.region()),
      retention_(context.options, context.budgets.log_bytes, context.runtime.probes) {}

Peer::~Peer() {
  applied_waiters_.NotifyAll();
}

void Peer::InitNew(WriteBatch& batch, PeerId id, const Region& claimed) {
  storage_.PutRegion(batch,
                     RegionRecord{.self = id, .epoch = claimed.epoch, .begin = claimed.begin, .end = claimed.end});
}

Status Peer::Load() {
  ORRERY_RETURN_IF_ERROR(storage_.Load());
  std::unique_ptr<StateMachine> machine = context_.make_machine(region_id());
  ORRERY_RETURN_IF_ERROR(machine->Load(context_.engine));
  ORRERY_RETURN_IF_ERROR(LoadMerge());
  ORRERY_RETURN_IF_ERROR(LoadFill());
  uint64_t log_bytes = 0;
  if (log_.LastIndex() >= log_.FirstIndex()) {
    log_bytes = context_.engine.ApproximateBytes({.family = ColumnFamily::kRaft,
                                                  .begin = RaftEntryKey(region_id(), log_.FirstIndex()),
                                                  .end = RaftEntryKey(region_id(), log_.LastIndex().Next())});
  }
  Begin(std::move(machine));
  // The estimate counts whole blocks, so it misses a short log.
  if (log_bytes > retention_.bytes()) retention_.Reset(log_.FirstIndex().Previous(), log_.LastIndex(), log_bytes);
  return Status::Ok();
}

Status Peer::LoadChild(std::unique_ptr<StateMachine> machine) {
  ORRERY_RETURN_IF_ERROR(storage_.Load());
  Begin(std::move(machine));
  return Status::Ok();
}

void Peer::Begin(std::unique_ptr<StateMachine> machine) {
  machine_ = std::move(machine);
  record_ = storage_.record();
  applied_ = storage_.applied().applied;
  applied_term_ = storage_.applied().term;
  uint64_t log_bytes = 0;
  if (log_.LastIndex() >= log_.FirstIndex()) log_bytes = (log_.LastIndex() - log_.FirstIndex() + 1) * 256;
  retention_.Reset(log_.FirstIndex().Previous(), log_.LastIndex(), log_bytes);
  const uint64_t seed = context_.runtime.random.Split("raft").Split(region_id().value()).Split(id().value()).key();
  raft_ = std::make_unique<raft::Raft>(id(), context_.raft, storage_, seed);
  if (!IsEager()) raft_->DeferCommitNotices();
  AdoptConf(applied_);
  SetRegion();
  noted_term_ = raft_->term();
  last_view_ = raft_->View();
  if (context_.observer != nullptr) context_.observer->OnStarted(region_id(), last_view_);
}

/// The record changed: so does the value that others see.
void Peer::SetRegion() {
  context_.changed_regions.Note(region_id());
  shared_region_.reset();
  region_ =
      Region{.id = region_id(), .epoch = record_.epoch, .begin = record_.begin, .end = record_.end, .members = {}};
  for (const auto& [peer, life] : routes_.members()) {
    region_.members.push_back(RegionMember{.peer = peer, .life = life, .learner = record_.conf.IsLearner(peer)});
  }
  if (context_.observer == nullptr) return;
  context_.observer->OnRegion(region_, id());
  context_.observer->OnMerging(region_id(), merge_.role != MergeRole::kNone);
}

void Peer::Tick() {
  if (stopped_ || asleep()) return;
  reads_.Tick();
  proposals_.StopGathering();
  apply_queue_.MakeDue();
  storage_.old_entries().Tick();
  const std::span<const raft::Message> repeated = vote_resender_.Tick(*raft_, context_.raft.heartbeat_ticks);
  if (!repeated.empty()) ORRERY_PROBE(context_.runtime.probes, "region.election.request_repeated");
  for (const raft::Message& request : repeated) SendOne(request);
  AskWhetherRemoved();
  if (!SplitIsStuck()) split_.unsettled_ticks = SplitSettled() ? 0 : split_.unsettled_ticks + 1;
  TickLogGc();
  TickConsistency();
  TickFill();
  if (is_leader()) followers_.Tick(id(), raft_->progress(), raft_->commit());
  const bool is_unused = is_leader() && sleep_.Tick(context_.options.sleep_after_ticks, context_.raft.election_ticks);
  if (is_unused) WatchMembers();
  const bool may_sleep = is_unused && IsIdle();
  const uint64_t round = raft_->heartbeat_round();
  raft_->Tick();
  if (may_sleep && is_leader() && raft_->heartbeat_round() != round && !CompactForSleep()) AskToSleep();
  AfterStep();
}

void Peer::Propose(Bytes command, ProposeDone done) {
  if (stopped_) return done(Status(StatusCode::kUnavailable, "the replica has stopped"));
  if (!is_leader()) return done(NotLeader());
  Wake(WakeCause::kRequest);
  proposals_.Add(region_.epoch.version, std::move(command), std::move(done));
  host_.MarkDirty(*this);
}

RegionSnapshot Peer::Snapshot() {
  std::unique_ptr<EngineSnapshot> state = AppliedState();
  return RegionSnapshot(shared_region_, applied_, std::move(state), AppliedFences());
}

std::unique_ptr<EngineSnapshot> Peer::AppliedState() {
  if (shared_region_ == nullptr) shared_region_ = std::make_shared<const Region>(region_);
  if (fill_.before != nullptr) return ShareSnapshot(fill_.before);
  // While a batch waits for memory the engine still holds the state before it, and so do region_ and applied_.
  if (applies_in_portions()) {
    ORRERY_PROBE(context_.runtime.probes, "region.read.between_portions");
    return apply_queue_.pending().portions->StateBefore();
  }
  std::unique_ptr<EngineSnapshot> state = context_.engine.TakeSnapshot();
  state->Confine(shared_region_, shared_region_->begin, shared_region_->end);
  return state;
}

std::shared_ptr<const Fences> Peer::AppliedFences() const {
  return settled() ? machine_->fences() : apply_queue_.pending().fences_before;
}

void Peer::ReadBarrier(Deadline deadline, ReadDone done) {
  if (stopped_) return done(Status(StatusCode::kUnavailable, "the replica has stopped"));
  if (!is_leader()) return done(NotLeader());
  Wake(WakeCause::kRequest);
  reads_.Add(deadline, std::move(done));
  host_.MarkDirty(*this);
}

/// The order matters: first the state, then the look at the clock. No lease counts while a split is in the log and not
/// applied here: a child may have another leader already, which writes.
std::optional<RegionSnapshot> Peer::TryRead() {
  if (frozen() || stopped_ || proposals_.splitting() || !reads_.MayUseLease(*raft_, applied_term_)) return std::nullopt;
  Wake(WakeCause::kRequest);
  RegionSnapshot snapshot = Snapshot();
  if (reads_.LeaseHolds(*raft_, applied_)) return snapshot;
  ORRERY_PROBE(context_.runtime.probes, "region.read.lease_ran_out");
  return std::nullopt;
}

void Peer::Read(Deadline deadline, SnapshotDone done) {
  if (Status failed = kReadErrors.Draw(region_id().value()); !failed.ok()) return done(std::move(failed));
  if (frozen()) return done(Frozen());
  if (std::optional<RegionSnapshot> snapshot = TryRead()) return done(*std::move(snapshot));
  ReadBarrier(deadline, [this, done = std::move(done)](Status status) mutable {
    if (!status.ok()) return done(std::move(status));
    if (frozen()) return done(Frozen());  // Else no other region can hold its keys yet.
    done(Snapshot());
  });
}

void Peer::Confirm(Deadline deadline, ReadDone done) {
  if (Status failed = kConfirmErrors.Draw(region_id().value()); !failed.ok()) return done(std::move(failed));
  const bool may_use_lease = !stopped_ && !proposals_.splitting() && reads_.MayUseLease(*raft_, applied_term_);
  if (may_use_lease && reads_.LeaseHolds(*raft_, applied_)) {
    Wake(WakeCause::kRequest);
    return done(Status::Ok());
  }
  ReadBarrier(deadline, std::move(done));
}

void Peer::AnnounceCommit() {
  if (stopped_ || asleep()) return;
  raft_->AnnounceCommit();
  AfterStep();
}

void Peer::AwaitApply(Deadline deadline) {
  host_.MarkDirty(*this);
  (void)applied_waiters_.WaitUntil(deadline);
}

/// An entry of this leader's own term is applied: its state holds all that earlier leaders acknowledged.
void Peer::AnnounceLeadership() {
  if (announced_ || stopped_ || frozen() || context_.leaderships == nullptr) return;
  if (!is_leader() || applied_term_ != raft_->term()) return;
  announced_ = true;
  context_.leaderships->OnLeadershipBegins(*this);
}

void Peer::EndLeadership() {
  if (!std::exchange(announced_, false)) return;
  context_.changed_regions.Note(region_id());
  context_.leaderships->OnLeadershipEnds(region_id());
}

}  // namespace orrery
