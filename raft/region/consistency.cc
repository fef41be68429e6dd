#include "raft/core/codec.h"
#include "raft/region/observer.h"
#include "raft/region/peer.h"
#include "runtime/base/probe.h"
#include "runtime/runtime.h"

// One command makes each replica hash its state as of that entry. The layer above compares the hashes.

namespace orrery {

void Peer::ProposeOwn(const RegionCommand& command, Proposals::Done done) {
  if (!is_leader()) return;
  // It does not restart the count of idle ticks, or checks and cuts of the log could keep each other awake for ever.
  if (asleep()) Wake(WakeCause::kMessage);
  sleep_.question.reset();
  // Nobody waits for it, and a lost one is proposed again at its next occasion.
  proposals_.AddShell(command, std::move(done));
  host_.MarkDirty(*this);
}

/// One of each kind at a time: a log that is slower than the period would otherwise fill with them.
void Peer::ProposePeriodic(const RegionCommand& command) {
  const auto kind = static_cast<uint8_t>(1U << static_cast<unsigned>(command.kind));
  if (!is_leader() || (periodic_kinds_ & kind) != 0) return;
  periodic_kinds_ |= kind;
  ProposeOwn(command, [this, kind](const Result<ApplyOutcome>&) { periodic_kinds_ ^= kind; });
}

void Peer::TickConsistency() {
  if (!is_leader() || !hash_check_.Tick(context_.options.consistency_check_ticks)) return;
  ProposePeriodic({.kind = RegionCommandKind::kHashState});
}

Bytes Peer::ReplicatedExtras() const {
  Bytes extras;
  machine_->AppendReplicated(extras);
  raft::EncodeConfState(conf(), extras);
  if (merge_.role != MergeRole::kNone) extras += EncodeMergeState(merge_);
  return extras;
}

/// Called when the engine holds exactly the state as of applied_. One walk at a time: a replica that is slower than the
/// leader leaves out a check.
void Peer::HashState() {
  if (hash_check_.hashing()) {
    ORRERY_PROBE(context_.runtime.probes, "region.consistency.busy");
    return;
  }
  if (host_.WantStateHashed(*this, applied_, ReplicatedExtras(), AppliedState())) {
    hash_check_.Begin(applied_);
  }
}

void Peer::OnStateHashed(LogIndex index, const Result<StateHash>& state) {
  hash_check_.Finish(state);
  if (stopped_ || !state.ok() || context_.observer == nullptr) return;
  context_.observer->OnStateHash(region_id(), id(), index, *state);
}

void Peer::ProposeHash(ProposeDone done) {
  if (stopped_ || !is_leader()) return done(NotLeader());
  ProposeOwn({.kind = RegionCommandKind::kHashState}, std::move(done));
}

Result<StateHash> Peer::StateHashAt(LogIndex index) const {
  if (const Result<StateHash>* state = hash_check_.Find(index)) return *state;
  if (applied_ < index || hash_check_.IsHashing(index)) {
    return Status(StatusCode::kBusy, "the replica has not hashed its state as of entry " + ToString(index) + " yet");
  }
  return Status(StatusCode::kCompacted, "the replica has no hash as of entry " + ToString(index));
}

}  // namespace orrery
