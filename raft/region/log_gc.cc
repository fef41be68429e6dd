#include <algorithm>

#include "raft/region/peer.h"
#include "runtime/base/probe.h"
#include "runtime/base/tunable_size.h"
#include "runtime/runtime.h"

// Log GC: the leader decides by command how far all replicas may cut, so that any of them can lead. LogRetention says
// how far. A replica also cuts alone when its store gives up the log (LogRoom).

namespace orrery {
namespace {

/// Not cut away before a region sleeps: the cut is an entry itself.
constexpr uint64_t kSleepersEntriesMax = 16;
/// A few large entries are cut all the same. They would make the log look costly when a follower next needs it.
constexpr uint64_t kSleepersBytesMax = uint64_t{64} << 10;
/// Entries are deleted one by one, so a cut adds to a turn's batch only until it has this many changes.
constexpr TunableSize kCutBatchChanges("size.region.cut_changes", 4096);

RegionCommand CompactCommand(LogIndex index) {
  return {.kind = RegionCommandKind::kCompactLog, .index = index};
}

}  // namespace

/// A member that has skipped a stuck split does not know of it, so it would cut its log as far as it is allowed to. The
/// absent members, which may hold the children's only other copy, must still be able to follow it by the log.
void Peer::TickLogGc() {
  retention_.NoteApplied(applied_);
  if (!is_leader() || SplitIsStuck()) return;
  const auto is_aged = [this] { return context_.engine.HoldsAgedEntries(region_id()); };
  if (const std::optional<LogIndex> cut = retention_.Tick(*raft_, log_.FirstIndex(), applied_, is_aged))
    ProposePeriodic(CompactCommand(*cut));
}

/// Before the region sleeps: nobody lacks anything, so its log only takes room and is read at the next start. True if
/// there was something to cut.
bool Peer::CompactForSleep() {
  const LogIndex safe = retention_.SafeToCompact(*raft_, applied_, 0);
  const LogIndex first = std::max(log_.FirstIndex(), retention_.allowed_cut().Next());
  const uint64_t entries_min = retention_.kept_bytes() > kSleepersBytesMax ? 2 : kSleepersEntriesMax;
  if (safe.value() + 1 < first.value() + entries_min) return false;
  ORRERY_PROBE(context_.runtime.probes, "region.log_gc.before_sleep");
  ProposePeriodic(CompactCommand(safe));
  return true;
}

Status Peer::ForceCompact() {
  if (stopped_) return Status(StatusCode::kUnavailable, "the replica has stopped");
  if (!is_leader()) return NotLeader();
  Wake(WakeCause::kRequest);
  const LogIndex safe = retention_.SafeToCompact(*raft_, applied_, 0);
  if (safe >= log_.FirstIndex() && !SplitIsStuck()) ProposeOwn(CompactCommand(safe));
  return Status::Ok();
}

void Peer::GiveUpLog() {
  if (stopped_ || installing_ || !SplitSettled()) return;
  if (!retention_.GiveUp(*raft_, log_.FirstIndex(), applied_, asleep())) return;
  ORRERY_PROBE(context_.runtime.probes, "region.log_gc.given_up");
  if (!is_leader()) ORRERY_PROBE(context_.runtime.probes, "region.log_gc.given_up_by_follower");
  if (asleep()) ORRERY_PROBE(context_.runtime.probes, "region.log_gc.given_up_asleep");
  host_.MarkDirty(*this);
}

void Peer::CompactIfWanted(WriteBatch& batch) {
  if (stopped_ || installing_) return;
  LogIndex to = std::min(retention_.allowed_cut(), applied_);
  // A follower that has not applied the split needs the log to found its children.
  if (!SplitSettled()) to = std::min(to, record_.split_at.Previous());
  if (to < log_.FirstIndex()) return;
  const size_t changes_max = kCutBatchChanges.Get();
  const LogIndex reach = log_.FirstIndex().Previous() + (changes_max - std::min<size_t>(changes_max, batch.count()));
  if (reach < to) {
    ORRERY_PROBE(context_.runtime.probes, "region.log_gc.in_steps");
    host_.MarkDirty(*this);
    to = reach;
  }
  storage_.CompactTo(batch, to);
  retention_.OnCompacted(to);
  ORRERY_PROBE(context_.runtime.probes, "region.log_gc.compacted");
}

}  // namespace orrery
