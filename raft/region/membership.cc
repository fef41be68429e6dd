#include "raft/region/peer.h"
#include "raft/region/peer_id.h"
#include "raft/region/store/changed_regions.h"
#include "raft/region/store/store_contacts.h"
#include "raft/region/store/transport.h"
#include "runtime/address_book.h"
#include "runtime/base/probe.h"
#include "runtime/log.h"
#include "runtime/runtime.h"

namespace orrery {
namespace {

/// A learner that has heard nothing for so many election timeouts asks whether it was removed.
constexpr uint32_t kUnheardElections = 5;

}  // namespace

/// conf() is in force as of applied_.
void Peer::AdoptConf(LogIndex since) {
  PeerRoutes::Stores members;
  conf_since_ = since;
  for (const raft::Member& member : conf().members) {
    const Result<PeerAddress> address = DecodePeerAddress(member.context.view());
    if (!address.ok()) return StopStore(address.status().Wrap("region " + ToString(region_id()) + ", membership"));
    // Where there is a placement driver, addresses are its business.
    if (!address->address.empty()) context_.runtime.addresses.Set(NodeIdOf(address->life.store), address->address);
    members[member.peer] = address->life;
  }
  for (const auto& [peer, life] : routes_.ReplaceMembers(std::move(members))) {
    if (routes_.IsMember(peer) || peer == id()) continue;
    routes_.AddStranger(peer, life);  // What it was promised may still wait for the disk.
    ORRERY_LOG(context_.runtime.log, LogLevel::kInfo, "region", "region {}: peer {} on store {} was removed",
               region_id().value(), peer.value(), life.store.value());
    if (is_leader()) context_.transport.SendRemoved(life, region_id(), peer);
  }
  if (initialised() && !routes_.IsMember(id())) {
    ORRERY_PROBE(context_.runtime.probes, "region.member.removed_by_log");
    host_.WantDestroyed(*this);
  }
}

/// A message counts only if it comes from the life of the store that the membership names: a store that lost its disk
/// has another one, and must not speak for the peer it was. Strangers from the future are heard (they may lead);
/// strangers from the past are told.
bool Peer::SenderIsKnown(const StoreLife& from, const raft::Message& message) {
  if (routes_.IsMember(message.from)) {
    if (routes_.StoreOf(message.from) == from) return true;
    ORRERY_PROBE(context_.runtime.probes, "region.member.wrong_life");
    return false;
  }
  if (WasRemoved(message.from)) {
    ORRERY_PROBE(context_.runtime.probes, "region.member.removed_speaks");
    context_.transport.SendRemoved(from, region_id(), message.from);
    return false;
  }
  routes_.AddStranger(message.from, from);
  return true;
}

/// It was a member once, and is none as of applied_.
bool Peer::WasRemoved(PeerId peer) const {
  return initialised() && !routes_.IsMember(peer) && AddedAt(peer) <= applied_;
}

/// A voter that was removed while its store could not be reached campaigns, and so is told. A learner is silent, and
/// nobody speaks to it any more: it asks now and then. One that waits for its first snapshot knows no members, and may
/// claim keys that another region needs here: it asks every store that this one has heard from.
void Peer::AskWhetherRemoved() {
  if (initialised() && !conf().IsLearner(id())) return;
  if (++unheard_ticks_ < kUnheardElections * context_.raft.election_ticks) return;
  unheard_ticks_ = 0;
  ORRERY_PROBE(context_.runtime.probes, "region.member.asks_whether_removed");
  AskMembersWhetherRemoved(region_);
  if (initialised()) return;
  if (!routes_.has_strangers()) ORRERY_PROBE(context_.runtime.probes, "region.member.asks_after_restart");
  for (const auto& [store, incarnation] : context_.contacts.senders()) {
    context_.transport.SendQuestion(StoreLife{store, incarnation}, region_id(), id());
  }
}

void Peer::AskMembersWhetherRemoved(const Region& known) {
  ORRERY_ASSERT(known.id == region_id());
  for (const RegionMember& member : known.members) {
    if (member.peer != id()) context_.transport.SendQuestion(member.life, region_id(), id());
  }
}

void Peer::OnQuestion(const StoreLife& from, PeerId asks) {
  if (!stopped_ && WasRemoved(asks)) context_.transport.SendRemoved(from, region_id(), asks);
}

void Peer::OnRemovedNotice() {
  if (stopped_ || installing_) return;  // Told again when it next speaks.
  ORRERY_PROBE(context_.runtime.probes, "region.member.removed_by_notice");
  host_.WantDestroyed(*this);
}

void Peer::Retire() {
  context_.changed_regions.Note(region_id());
  stopped_ = true;
  DropUnapplied();
  proposals_.Abandon(Status(StatusCode::kUnknownOutcome, "the replica was removed before the command was committed"),
                     Status(StatusCode::kNotMember, "the replica was removed"));
  reads_.Fail(Status(StatusCode::kNotMember, "the replica was removed"));
  EndLeadership();
}

LogIndex Peer::NextProposalIndex() {
  proposals_.Flush(*raft_, region_.epoch.version, NotLeader(), SIZE_MAX);  // Nothing may be left before it.
  return raft_->log().last_index().Next();
}

Result<LogIndex> Peer::ProposeConfChange(const raft::ConfChange& change) {
  if (stopped_) return Status(StatusCode::kUnavailable, "the replica has stopped");
  if (!is_leader()) return NotLeader();
  if (proposals_.splitting() || !SplitSettled()) {
    return Status(StatusCode::kConflict, "the region was just split: its members stay until each part has a leader");
  }
  if (merge_.role == MergeRole::kExpecting || frozen()) {
    return Status(StatusCode::kConflict, "the region is being merged: its members stay until that has ended");
  }
  Wake(WakeCause::kRequest);
  Result<LogIndex> index = raft_->ProposeConfChange(change);
  AfterStep();
  return index;
}

Status Peer::TransferLeader(PeerId target) {
  if (stopped_) return Status(StatusCode::kUnavailable, "the replica has stopped");
  if (!is_leader()) return NotLeader();
  Wake(WakeCause::kRequest);
  if (proposals_.gathers()) NextProposalIndex();  // Raft would refuse them.
  const Status begun = raft_->TransferLeader(target);
  AfterStep();
  return begun;
}

PeerId Peer::BestTransferTarget() const {
  PeerId best;
  LogIndex best_match;
  for (const raft::Progress& progress : raft_->progress()) {
    const raft::Member* member = conf().Find(progress.peer);
    if (progress.peer == id() || member == nullptr || !raft::VotesInNew(member->role)) continue;
    if (!IsInTouch(progress)) continue;
    if (best.valid() && progress.match <= best_match) continue;
    best = progress.peer;
    best_match = progress.match;
  }
  return best;
}

LeaderHint Peer::Leader() const {
  LeaderHint hint{.term = raft_->term()};
  if (routes_.IsMember(raft_->leader())) hint.store = routes_.StoreOf(raft_->leader()).store;
  return hint;
}

Status Peer::NotLeader() const {
  const LeaderHint hint = Leader();
  if (!initialised()) return Status(StatusCode::kUnavailable, "the store is not initialised");
  if (!hint.store.valid() || hint.store == context_.self.store) {
    return Status(StatusCode::kNotLeader, "no leader is known");
  }
  return Status(StatusCode::kNotLeader, "store " + ToString(hint.store) + " leads");
}

}  // namespace orrery
