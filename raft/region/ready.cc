#include <algorithm>

#include "raft/core/invariants.h"
#include "raft/region/observer.h"
#include "raft/region/peer.h"
#include "raft/region/peer_id.h"
#include "raft/region/store/changed_regions.h"
#include "raft/region/store/transport.h"
#include "runtime/base/assert.h"
#include "runtime/base/probe.h"
#include "runtime/log.h"
#include "runtime/process.h"
#include "runtime/runtime.h"

namespace orrery {
namespace {

/// Ends the process with the broken fact in the place of the condition: each fact is a kind of failure of its own.
void RequireFacts(const Status& facts) {
  if (!facts.ok()) AssertionFailed(raft::RaftInvariants::FactOf(facts), facts.message(), __FILE__, __LINE__);
}

}  // namespace

void Peer::Step(const StoreLife& from, const raft::Message& message) {
  if (stopped_) return;
  ORRERY_LOG(context_.runtime.log, LogLevel::kDebug, "raft", "region {}: {}", region_id().value(), ToString(message));
  if (!SenderIsKnown(from, message)) return;
  unheard_ticks_ = 0;
  if (asleep()) WakeByMessage(message.from);
  const auto* vote = std::get_if<raft::VoteResponse>(&message.body);
  if (vote != nullptr && vote->commit.index == LogIndex()) NoteEmptyVoter(from.store);
  // Stale, misdirected or impossible messages are refused without a change; Raft's peers repeat what matters.
  raft_->Step(message).IgnoreError();
  AfterStep();
}

void Peer::ReportUnreachable(StoreId store) {
  // Asleep, it has nothing in flight, and would never probe the member again: it would count as lagging for good.
  if (stopped_ || asleep()) return;
  for (const auto& [peer, life] : routes_.members()) {
    if (life.store == store && peer != id()) raft_->ReportUnreachable(peer);
  }
  AfterStep();
}

void Peer::OnPersisted(raft::ReadyNumber number) {
  // An installed snapshot says it for all Readies before it, whose own word may be on its way still.
  if (stopped_ || number <= persisted_) return;
  persisted_ = number;
  SendAll(raft_->Advance(raft::Persisted(number)));
  AfterStep();
}

void Peer::OnFetched(LogIndex begin, std::vector<raft::Entry> entries) {
  storage_.old_entries().OnRead(begin, std::move(entries));
  if (stopped_ || asleep()) return storage_.old_entries().Rest();
  raft_->ReportFetched();
  AfterStep();
}

/// Something may have changed: look at it, and see to it in the next turn.
void Peer::AfterStep() {
  if (StopIfFailed()) return;
  if (std::exchange(noted_term_, raft_->term()) != raft_->term()) context_.changed_regions.Note(region_id());
  // Not only with the next Ready: a store that waits for its disk takes none, and term() would be the successor's.
  if (announced_ && raft_->term() != applied_term_) {
    ORRERY_PROBE(context_.runtime.probes, "region.leadership.deposed");
    StepDown();
  }
  if (context_.options.check_invariants || context_.observer != nullptr) {
    const raft::RaftView view = raft_->View();
    if (context_.options.check_invariants) {
      RequireFacts(raft::RaftInvariants::CheckState(*raft_));
      RequireFacts(raft::RaftInvariants::CheckDelta(last_view_, view));
      ORRERY_ASSERT(!asleep() || std::ranges::all_of(raft_->progress(), [this](const raft::Progress& member) {
        return member.peer == id() || IsAbsent(member.peer) || member.state == raft::ProgressState::kReplicate;
      }));
    }
    if (context_.observer != nullptr) context_.observer->OnView(region_id(), view, raft_->conf());
    last_view_ = view;
  }
  // While a snapshot is installed nothing is collected: OnInstalled() asks again.
  if (!installing_ && raft_->HasReady()) host_.MarkDirty(*this);
  // Last, because HasReady asks for the committed entries that are not in memory.
  while (const std::optional<OldEntries::Wish> wish = storage_.old_entries().TakeWish())
    host_.WantFetched(*this, *wish);
}

bool Peer::NeedsTick() const {
  if (stopped_ || asleep()) return false;
  return raft_->NeedsTick() || reads_.any() || apply_queue_.has_entries() || is_leader() || !initialised() ||
         conf().IsLearner(id());
}

bool Peer::HasWork() const {
  if (stopped_) return false;
  if ((proposals_.MayFlush(*raft_) && !proposals_.gathers()) || reads_.waiting_to_ask()) return true;
  if (WantsToApply() && settled() && !installing_) return true;
  return !installing_ && raft_->HasReady();
}

bool Peer::WantsTurn() const {
  if (stopped_) return false;
  const bool compacts = std::min(retention_.allowed_cut(), applied_) >= log_.FirstIndex();
  return HasWork() || !SplitSettled() || compacts || sleep_.question || sleep_.asked;
}

void Peer::CollectReady(WriteBatch& batch, std::vector<PersistTicket>& tickets) {
  if (stopped_) return;
  if (asleep() && HasWork()) Wake(WakeCause::kRequest);
  const size_t turn_bytes = context_.options.turn_bytes_max;
  if (proposals_.has_waiting() && !proposals_.gathers()) {
    proposals_.Flush(*raft_, region_.epoch.version, NotLeader(), turn_bytes - std::min(turn_bytes, batch.size_bytes()));
  }
  if (reads_.waiting_to_ask()) reads_.Ask(*raft_, NotLeader());
  while (!stopped_ && !installing_ && raft_->HasReady()) TakeOneReady(batch, tickets);
  LookAtSplit();
  CompactIfWanted(batch);
  SettleSleep();
  AfterStep();
}

void Peer::TakeOneReady(WriteBatch& batch, std::vector<PersistTicket>& tickets) {
  raft::Ready ready = raft_->TakeReady();
  if (ready.soft_state) OnSoftState(*ready.soft_state);
  // Rounds that leave with this Ready may also be answered by it, where this peer is a quorum.
  SendAll(ready.send_now);
  if (ready.quorum_round) reads_.OnQuorumRound(*ready.quorum_round, *raft_);
  apply_queue_.Push(ready);
  for (const raft::ReadState& state : ready.reads) reads_.OnReadState(state);
  if (ready.snapshot) {
    DropUnapplied();
    installing_ = true;
    context_.changed_regions.Note(region_id());
    host_.WantInstalled(*this, std::move(ready));
    return;
  }
  if (ready.NeedsPersist()) {
    const size_t bytes = storage_.Put(batch, ready);
    if (!ready.entries.empty()) retention_.OnAppended(ready.entries.front().index, ready.entries.back().index, bytes);
    tickets.push_back(PersistTicket{.region = region_id(), .peer = id(), .number = ready.number});
  }
  reads_.Serve(*raft_, applied_);
}

void Peer::OnSoftState(const raft::SoftState& state) {
  sleep_.Wake(false);
  reads_.ForgetLease();
  retention_.claims().Clear();
  followers_.Clear();
  storage_.old_entries().Rest();
  if (state.role == raft::Role::kLeader) {
    ORRERY_ASSERT(!announced_);  // Between two leaderships there was something else.
    ORRERY_LOG(context_.runtime.log, LogLevel::kInfo, "region", "region {}: peer {} leads in term {}",
               region_id().value(), id().value(), state.term.value());
    if (context_.observer != nullptr) context_.observer->OnLeader(region_id(), id(), state.term);
    return;
  }
  StepDown();
}

void Peer::StepDown() {
  proposals_.Abandon(Status(StatusCode::kUnknownOutcome, "leadership was lost before the command was committed"),
                     NotLeader());
  ORRERY_ASSERT(!proposals_.splitting());  // Else its next leadership would propose nothing.
  reads_.Fail(NotLeader());
  EndLeadership();
}

void Peer::SendAll(const std::vector<raft::Message>& messages) {
  for (const raft::Message& message : messages) {
    SendOne(message);
    vote_resender_.OnSent(message);
  }
}

void Peer::SendOne(const raft::Message& message) {
  if (const auto* install = std::get_if<raft::InstallSnapshot>(&message.body)) {
    retention_.claims().Begin(message.to, install->meta.index);
    return host_.WantSnapshotSent(*this, message);
  }
  const auto* heartbeat = std::get_if<raft::HeartbeatRequest>(&message.body);
  if (heartbeat != nullptr) reads_.OnHeartbeatLeaves(heartbeat->round);
  const bool from_leader = heartbeat != nullptr || std::holds_alternative<raft::AppendRequest>(message.body);
  // A founder that got the parent's snapshot instead of the split has no replica of the child, and the candidate may
  // need its vote. It has stored and promised nothing, so it votes like any member with an empty log.
  const bool asks_founder = std::holds_alternative<raft::VoteRequest>(message.body) &&
                            AddedAt(message.to) == LogIndex() && region_.epoch.version > 1 &&
                            MayIntroduceTo(message.to);
  if (asks_founder || (from_leader && MayBeUnknown(message.to))) {
    return context_.transport.Introduce(routes_.StoreOf(message.to), region_, message);
  }
  context_.transport.Send(routes_.StoreOf(message.to), region_id(), message);
}

/// Whether the peer never acknowledged anything to this leader: it may not exist yet.
bool Peer::MayBeUnknown(PeerId peer) const {
  for (const raft::Progress& progress : raft_->progress()) {
    if (progress.peer == peer) return progress.match == LogIndex();
  }
  return false;
}

bool Peer::StopIfFailed() {
  if (raft_->failure().ok()) return false;
  StopStore(raft_->failure().Wrap("region " + ToString(region_id())));
  return true;
}

/// This replica found that it cannot be trusted, or the disk failed. It says nothing more.
void Peer::StopStore(const Status& why) {
  if (stopped_) return;
  stopped_ = true;
  ORRERY_LOG(context_.runtime.log, LogLevel::kError, "region", "region {} stops: {}", region_id().value(),
             why.ToString());
  context_.runtime.process.Exit(why);
}

}  // namespace orrery
