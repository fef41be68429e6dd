#include <algorithm>

#include "raft/region/peer.h"
#include "raft/region/peer_id.h"
#include "raft/region/split.h"
#include "runtime/base/probe.h"
#include "runtime/base/tunable_duration.h"
#include "runtime/log.h"
#include "runtime/runtime.h"

// Splits. One entry of the parent divides its range; whoever applies it founds a replica of each child, in the same
// batch that makes the parent smaller. Until a child's leader has committed something here, the children could still
// depend on the parent's log: a follower that gets a snapshot instead of the entry would never found its replica, and a
// change of members could leave a child with one copy (docs/internals/architecture.md, "Splits and replicas").

namespace orrery {
namespace {

/// A follower waits for up to two before it campaigns, and that election may fail once.
constexpr uint32_t kStuckAfterElectionTimeouts = 4;

}  // namespace

void Peer::Split(std::vector<SplitPart> parts, ProposeDone done) {
  if (stopped_) return done(Status(StatusCode::kUnavailable, "the replica has stopped"));
  if (!is_leader()) return done(NotLeader());
  if (conf().IsJoint() || !SplitSettled() || proposals_.splitting()) {
    return done(Status(StatusCode::kConflict, "the members of the region change, or it was split just now: ask again"));
  }
  if (merge_.role != MergeRole::kNone)
    return done(Status(StatusCode::kConflict, "the region is being merged: ask again"));
  const RegionCommand command{
      .kind = RegionCommandKind::kSplit, .version = region_.epoch.version, .parts = std::move(parts)};
  for (const SplitPart& part : command.parts) {
    if (!host_.Knows(part.region)) continue;
    return done(Status(StatusCode::kInvalidArgument, "split: region id " + ToString(part.region) + " is taken"));
  }
  // Refused here rather than in the log.
  if (const Result<SplitResult> result = SplitRegion(region_, command); !result.ok()) return done(result.status());
  Wake(WakeCause::kRequest);
  proposals_.AddShell(command, std::move(done));
  host_.MarkDirty(*this);
}

/// The same on every replica: decided by the record as of this entry alone.
ApplyOutcome Peer::ApplySplit(ApplyBatch& batch, LogIndex index, const RegionCommand& command) {
  const RegionRecord& before = batch.record ? *batch.record : record_;
  Region region = region_;
  region.epoch = before.epoch;
  Result<SplitResult> result = SplitRegion(region, command);
  if (!result.ok() || before.conf.IsJoint() || merge_.role != MergeRole::kNone) {
    ORRERY_PROBE(context_.runtime.probes, "region.split.no_effect");
    return ApplyOutcome{.code = result.ok() ? StatusCode::kConflict : result.code(), .index = index};
  }
  ORRERY_PROBE(context_.runtime.probes, "region.split.applied");
  RegionRecord& record = Changed(batch);
  record.epoch = result->rest.epoch;
  record.begin = result->rest.begin;
  record.split_at = index;
  record.unsettled.clear();
  split_.unsettled_ticks = 0;
  for (const Region& child : result->children) record.unsettled.push_back(child.id);
  batch.children = std::move(result->children);
  return ApplyOutcome{.index = index};
}

/// The machine has finished the batch: each child gets its part of the state, and its records.
void Peer::PutChildren(ApplyBatch& batch) {
  for (const Region& child : batch.children) {
    if (!host_.MayFound(child, batch.writes)) {
      ORRERY_PROBE(context_.runtime.probes, "region.split.child_given_up");
      batch.machines.push_back(nullptr);
      continue;
    }
    batch.machines.push_back(machine_->Split(child, batch.writes));
    GroupLog& log = context_.logs.Create(batch.writes, child.id, raft::kBootstrapIndex, raft::kBootstrapTerm);
    const raft::ConfState& conf = batch.record->conf;
    PutFounder(batch.writes, log,
               RegionRecord{.self = ChildPeer(conf, id()),
                            .epoch = child.epoch,
                            .begin = child.begin,
                            .end = child.end,
                            .conf = ChildConf(conf)});
  }
}

bool Peer::SplitSettled() const {
  return record_.unsettled.empty();
}

bool Peer::SplitIsStuck() const {
  if (SplitSettled()) return false;
  const Duration tick = context_.options.tick;
  const TunableDuration patience("timeout.region.split_stuck",
                                 tick * kStuckAfterElectionTimeouts * context_.raft.election_ticks, milliseconds(10));
  return tick * split_.unsettled_ticks >= patience.Get();
}

/// A member that needs a snapshot will never get the split from this log. Once it has the snapshot, a child's candidate
/// creates an empty replica there, which can vote.
bool Peer::MaySkipSplit(PeerId member) const {
  if (SplitSettled()) return true;
  if (!SplitIsStuck() || !conf().IsVoter(member)) return false;
  ORRERY_PROBE(context_.runtime.probes, "region.split.stuck");
  return true;
}

void Peer::LinkChildren() {
  for (const RegionId region : record_.unsettled) {
    if (Peer* child = host_.Find(region)) child->split_.parent = region_id();
  }
}

Peer* Peer::UnsettledParent() const {
  if (!split_.parent.valid() || raft_->log().last_index() > raft::kBootstrapIndex) return nullptr;
  Peer* parent = host_.Find(split_.parent);
  // Only a leader that knows of the split's commit changes the members, and a majority has stored that change.
  if (parent == nullptr || parent->region_.epoch.conf_version != region_.epoch.conf_version) return nullptr;
  const std::vector<RegionId>& children = parent->record_.unsettled;
  return std::ranges::find(children, region_id()) == children.end() ? nullptr : parent;
}

/// A child's replica keeps the parent's state from before the split off its store. The parent's other voters may have
/// no later state, and may need that store to learn that the split is committed. So a child's first leader is elected
/// only by stores whose parent is past the split. From then on, every majority of the parent includes one of them.
bool Peer::MayIntroduceTo(PeerId founder) const {
  const Peer* parent = UnsettledParent();
  if (parent == nullptr || parent->MayChildBeginOn(routes_.StoreOf(founder).store)) return true;
  ORRERY_PROBE(context_.runtime.probes, "region.split.introduction_withheld");
  return false;
}

/// A store that holds the split's entry refuses the child until it has applied it. A follower knows only of its leader
/// that it holds the entry, and leaves the other stores to the child on the leader's store.
bool Peer::MayChildBeginOn(StoreId store) const {
  if (split_.known_to_majority == record_.split_at) return true;
  if (!is_leader()) return Leader().store == store;
  return std::ranges::any_of(raft_->progress(), [&](const raft::Progress& member) {
    return member.match >= record_.split_at && routes_.StoreOf(member.peer).store == store;
  });
}

/// If the parent's leader has an empty replica of the child, it skipped the split, and introduces the child to nobody.
/// That leader was elected knowing of the split's commit, so the majority that stored an entry of its term knows too.
void Peer::NoteEmptyVoter(StoreId store) {
  Peer* parent = UnsettledParent();
  if (parent == nullptr || parent->Leader().store != store || parent->applied_term_ != parent->term()) return;
  ORRERY_PROBE(context_.runtime.probes, "region.split.leader_skipped");
  parent->split_.known_to_majority = parent->record_.split_at;
}

/// Notes when the last split is settled. The stored record says so when it is next written: after a restart this looks
/// again.
void Peer::LookAtSplit() {
  if (SplitSettled() || !settled() || installing_ || stopped_) return;
  for (const RegionId child : record_.unsettled) {
    if (!host_.IsSettled(child)) return;
  }
  ORRERY_PROBE(context_.runtime.probes, "region.split.settled");
  record_.unsettled.clear();
  record_.split_at = LogIndex();
}

void Peer::CampaignAsFounder() {
  if (stopped_ || raft_->term() != raft::kBootstrapTerm) return;
  Wake(WakeCause::kRequest);
  raft_->Campaign().IgnoreError();  // Its timeout will do.
  AfterStep();
}

}  // namespace orrery
