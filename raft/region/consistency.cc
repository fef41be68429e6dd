#include "raft/core/codec.h"
#include "raft/region/observer.h"
#include "raft/region/peer.h"
#include "runtime/base/probe.h"
#include "runtime/runtime.h"

// Replicas compare themselves: one command makes each hash its state as of that entry, a second one carries what the
// leader's hashed to. Who differs stops itself.

namespace orrery {

void Peer::ProposeOwn(const RegionCommand& command, Proposals::Done done) {
  if (!is_leader()) return;
  Wake(WakeCause::kMessage);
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
  hash_check_.Begin(host_.WantStateHashed(*this, applied_, ReplicatedExtras(), context_.engine.TakeSnapshot()));
}

void Peer::OnStateHashed(LogIndex index, const StateHash& state) {
  const std::optional<HashAt> leaders = hash_check_.Finish({.index = index, .hash = state.hash});
  if (stopped_) return;
  if (context_.observer != nullptr) context_.observer->OnStateHash(region_id(), id(), index, state);
  if (is_leader()) ProposeOwn({.kind = RegionCommandKind::kVerifyHash, .index = index, .hash = state.hash});
  if (leaders) VerifyHash(*leaders);
}

void Peer::VerifyHash(const HashAt& verify) {
  const HashCheck::Verdict verdict = hash_check_.Compare(verify);
  if (verdict == HashCheck::Verdict::kUndecided) return;
  if (verdict == HashCheck::Verdict::kEqual) {
    ORRERY_PROBE(context_.runtime.probes, "region.consistency.equal");
    return;
  }
  StopStore(Status(StatusCode::kCorruption, "region " + ToString(region_id()) + ": the replica's state as of entry " +
                                                ToString(verify.index) + " differs from the leader's"));
}

}  // namespace orrery
