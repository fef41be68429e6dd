#include "raft/region/sleep.h"

#include <algorithm>
#include <vector>

#include "raft/region/peer.h"
#include "raft/region/store/store_contacts.h"
#include "raft/region/store/transport.h"
#include "runtime/base/probe.h"
#include "runtime/runtime.h"

// The peer's part in its sleep: sleep.h says how it goes.

namespace orrery {

void Peer::Wake(WakeCause cause) {
  if (!sleep_.Wake(cause == WakeCause::kRequest)) return;
  Probes& probes = context_.runtime.probes;
  switch (cause) {
    case WakeCause::kRequest: ORRERY_PROBE(probes, "region.sleep.woken_by_request"); break;
    case WakeCause::kMessage: ORRERY_PROBE(probes, "region.sleep.woken_by_message"); break;
    case WakeCause::kSilence: ORRERY_PROBE(probes, "region.sleep.woken_by_silence"); break;
    case WakeCause::kRestart: ORRERY_PROBE(probes, "region.sleep.woken_by_restart"); break;
    case WakeCause::kReturn: ORRERY_PROBE(probes, "region.sleep.woken_by_return"); break;
    case WakeCause::kNoSleeper: ORRERY_PROBE(probes, "region.sleep.woken_by_leader"); break;
  }
  host_.MarkDirty(*this);
}

/// Whether nothing is under way here. Everybody needs the placement driver all the time: it never sleeps.
bool Peer::IsIdle() const {
  if (region_id() == kPdRegion || stopped_ || installing_ || hash_check_.hashing() || !SplitSettled()) return false;
  if (merge_.role != MergeRole::kNone || fill_.importing || fill_.unsealed || OwesEndOfFill()) return false;
  if (apply_queue_.has_entries() || !settled() || proposals_.any() || reads_.any()) return false;
  std::vector<PeerId> absent;
  for (const auto& [peer, life] : routes_.members()) {
    if (is_leader() && IsAbsent(peer)) absent.push_back(peer);
  }
  return raft_->IsAtRest(absent);
}

bool Peer::IsAbsent(PeerId member) const {
  return member != id() && routes_.IsMember(member) && context_.contacts.IsSilent(routes_.StoreOf(member));
}

bool Peer::IsInTouch(const raft::Progress& member) const {
  return asleep() ? !IsAbsent(member.peer) : member.recent_active;
}

/// A leader with nothing to do needs to know which stores are there, also of those that it has never heard.
void Peer::WatchMembers() {
  if (region_id() == kPdRegion) return;
  for (const auto& [peer, life] : routes_.members()) {
    if (peer != id()) context_.contacts.Expect(life);
  }
}

/// The leader may be unable to hear whoever wakes a follower, and would lose the region to it in its sleep.
void Peer::WakeByMessage(PeerId from) {
  Wake(WakeCause::kMessage);
  const PeerId leader = raft_->leader();
  if (!is_leader() && from != leader && routes_.IsMember(leader)) SendSleepNote(EnvelopeItemKind::kWake, leader, 0);
}

/// The question leaves in this turn, behind the heartbeats that have just begun.
void Peer::AskToSleep() {
  sleep_.question = SleepState::Question{
      .round = raft_->heartbeat_round(), .last = raft_->log().last_index(), .sent = false, .agreed = {}};
}

void Peer::OnAskedToSleep(const StoreLife& from, const SleepNote& note) {
  if (stopped_ || !routes_.IsMemberOn(note.from, from)) return;
  context_.contacts.Watch(from, note.boot);
  sleep_.asked = note;
  host_.MarkDirty(*this);
}

bool Peer::OnMemberAsleep(const StoreLife& from, const SleepNote& note) {
  if (!routes_.IsMemberOn(note.from, from)) return false;
  if (stopped_ || !is_leader() || raft_->term() != note.term) return false;
  if (!sleep_.question || sleep_.question->round != note.round) return true;  // If it is awake, its heartbeats wake.
  if (!sleep_.question->HasAgreed(note.from)) sleep_.question->agreed.push_back(note.from);
  host_.MarkDirty(*this);
  return true;
}

/// Asks, answers or sleeps. Behind all that this turn sends: a message would wake whoever gets it.
void Peer::SettleSleep() {
  if (stopped_) return;
  if (is_leader()) return SettleLeadersSleep();
  if (!sleep_.asked) return;
  const SleepNote note = *std::exchange(sleep_.asked, std::nullopt);
  const bool follows = raft_->leader() == note.from && raft_->term() == note.term;
  if (!follows || raft_->log().last_index() != note.last) return;
  if (context_.runtime.probes.Buggify("region.sleep.refused", 0.3)) return;  // Legal: it is asked again.
  if (!asleep() && !IsIdle()) return;
  FallAsleep();
  SendSleepNote(EnvelopeItemKind::kAsleep, note.from, note.round);
}

void Peer::SettleLeadersSleep() {
  std::optional<SleepState::Question>& question = sleep_.question;
  if (!question) return;
  if (question->round != raft_->heartbeat_round() || question->last != raft_->log().last_index()) {
    return question.reset();  // Later messages have woken the members.
  }
  const bool ask = !std::exchange(question->sent, true);
  bool all = true;
  for (const auto& [peer, life] : routes_.members()) {
    if (peer == id()) continue;
    if (ask) SendSleepNote(EnvelopeItemKind::kSleep, peer, question->round);
    all = all && (IsAbsent(peer) || (question->HasAgreed(peer) && context_.contacts.IsWell(life)));
  }
  if (all && IsIdle()) FallAsleep();
}

void Peer::FallAsleep() {
  if (asleep()) return;
  if (is_leader()) {
    ORRERY_PROBE(context_.runtime.probes, "region.sleep.leader");
    if (std::ranges::any_of(routes_.members(), [this](const auto& member) { return IsAbsent(member.first); })) {
      ORRERY_PROBE(context_.runtime.probes, "region.sleep.without_member");
    }
  } else {
    ORRERY_PROBE(context_.runtime.probes, "region.sleep.follower");
  }
  sleep_.FallAsleep();
  proposals_.Rest();
  reads_.Rest();  // The lease goes, too.
  apply_queue_.Rest();
  log_.Rest();
  storage_.old_entries().Rest();
}

void Peer::SendSleepNote(EnvelopeItemKind kind, PeerId to, uint64_t round) {
  const SleepNote note{.from = id(),
                       .to = to,
                       .term = raft_->term(),
                       .round = round,
                       .last = raft_->log().last_index(),
                       .boot = context_.boot};
  context_.transport.SendNote(routes_.StoreOf(to), kind, region_id(), note);
}

void Peer::ConfirmSleep() {
  if (!asleep() || is_leader() || !routes_.IsMember(raft_->leader())) return;
  SendSleepNote(EnvelopeItemKind::kAsleep, raft_->leader(), 0);
}

void Peer::OnOtherAwake(const SleepNote& note) {
  if (raft_->leader() == note.from) Wake(WakeCause::kNoSleeper);
  if (is_leader() && asleep() && routes_.IsMember(note.from)) Wake(WakeCause::kMessage);
}

void Peer::OnStoreChanged(const StoreLife& store, WakeCause cause) {
  if (stopped_) return;
  const bool concerned =
      is_leader() ? region_.MemberOn(store.store) != nullptr : routes_.IsMemberOn(raft_->leader(), store);
  if (!concerned) return;
  if (!asleep()) return sleep_.question.reset();  // What the store agreed to is over.
  Wake(cause);
  if (cause != WakeCause::kSilence || is_leader()) return;
  // The leader has said nothing for as long as its store: so long this peer would have waited awake.
  for (uint32_t tick = 0; tick < context_.options.raft.election_ticks; ++tick) raft_->Tick();
  AfterStep();
}

}  // namespace orrery
