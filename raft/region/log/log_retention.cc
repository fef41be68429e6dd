#include "raft/region/log/log_retention.h"

#include <utility>

#include "runtime/base/probe.h"

namespace orrery {
namespace {

/// log_entries_min keeps no more than this, and a cut that frees so much is worth its entry.
constexpr uint64_t kLogStepBytes = uint64_t{1} << 20;
/// Fewer aged entries cost less in RocksDB than their cut.
constexpr uint64_t kAgedEntriesMin = 4;

}  // namespace

void LogRetention::Reset(LogIndex base, LogIndex last, uint64_t bytes) {
  sizes_.Reset(base, last, bytes);
  share_.Set(sizes_.bytes());
  allowed_cut_ = given_up_ = applied_recently_ = applied_earlier_ = LogIndex();
}

void LogRetention::OnInstalled(LogIndex base, LogIndex last) {
  Reset(base, last, 0);
  installed_ = base;
}

void LogRetention::OnAppended(LogIndex first, LogIndex last, uint64_t bytes) {
  sizes_.Append(first, last, bytes);
  share_.Set(sizes_.bytes());
}

void LogRetention::OnCompacted(LogIndex index) {
  sizes_.CompactTo(index);
  share_.Set(sizes_.bytes());
}

void LogRetention::NoteApplied(LogIndex applied) {
  if (++applied_ticks_ % options_.raft.election_ticks == 0)
    applied_earlier_ = std::exchange(applied_recently_, applied);
}

bool LogRetention::GiveUp(const raft::Raft& raft, LogIndex first, LogIndex applied, bool is_asleep) {
  const bool leads = raft.role() == raft::Role::kLeader;
  // The snapshot may have skipped a stuck split, which only the leader knows of (Peer::TickLogGc).
  if (!leads && installed_ != LogIndex() && allowed_cut_ == LogIndex()) return false;
  // A follower may lead soon, and another one may then lack the newest entries. Nobody does while the region sleeps.
  const LogIndex cut = is_asleep ? applied : claims_.Limit(applied_earlier_);
  // The command that announces a cut is an entry too, and must not be the reason for the next one.
  if (cut <= std::max(first, allowed_cut().Next())) return false;
  given_up_ = cut;
  if (leads) claims_.NoteCut(raft.progress(), cut);
  return true;
}

std::optional<LogIndex> LogRetention::Tick(const raft::Raft& raft, LogIndex first, LogIndex applied,
                                           FunctionRef<bool()> is_aged) {
  if (++ticks_ % options_.log_gc_ticks != 0) return std::nullopt;
  // However often the log is cut, a follower has an election timeout to keep up: one slow sync is worth no snapshot.
  if (ticks_ == options_.log_gc_ticks) claims_.Look(raft.progress(), applied);
  if (ticks_ >= options_.raft.election_ticks) ticks_ = 0;
  uint64_t keep = options_.log_entries_min;
  if (probes_.Buggify("region.log_gc.early", 0.1)) keep = 0;  // Legal: snapshots heal any gap.
  const LogIndex safe = SafeToCompact(raft, applied, keep);
  // The other replicas still hold what this one has given up.
  if (given_up_ > allowed_cut_) {
    claims_.NoteCut(raft.progress(), std::max(safe, given_up_));
    return std::max(safe, given_up_);
  }
  // Each cut is an entry itself: cut in steps worth it, and never for the sake of the last cut alone, or an idle region
  // would write for ever.
  first = std::max(first, allowed_cut_.Next());  // The last cut may wait for the region's next turn.
  const uint64_t step = std::max<uint64_t>(2, options_.log_entries_min / 2);
  const bool frees_much =
      sizes_.bytes() > 2 * kLogStepBytes && safe >= first && safe >= sizes_.CutFor(sizes_.bytes() - kLogStepBytes);
  if (is_aged()) {
    const LogIndex everywhere = SafeToCompact(raft, applied, 0);
    if (everywhere.value() + 1 >= first.value() + kAgedEntriesMin) {
      ORRERY_PROBE(probes_, "region.log_gc.aged");
      claims_.NoteCut(raft.progress(), everywhere);
      return everywhere;
    }
  }
  if (safe.value() + 1 < first.value() + step && !frees_much) return std::nullopt;
  claims_.NoteCut(raft.progress(), safe);
  return safe;
}

LogIndex LogRetention::SafeToCompact(const raft::Raft& raft, LogIndex applied, uint64_t keep_entries) const {
  LogIndex slowest = applied;
  for (const raft::Progress& progress : raft.progress()) {
    if (progress.peer == raft.id() || claims_.IsLeftBehind(progress)) continue;
    const bool in_snapshot = progress.state == raft::ProgressState::kSnapshot;
    slowest = std::min(slowest, in_snapshot ? progress.pending_snapshot : progress.match);
  }
  const auto behind = [applied](uint64_t entries) {
    return LogIndex(applied.value() > entries ? applied.value() - entries : 0);
  };
  const LogIndex wanted = std::min(slowest, std::max(behind(keep_entries), sizes_.CutFor(kLogStepBytes)));
  const LogIndex forced = behind(options_.log_entries_max);
  const LogIndex allowed = claims_.Limit(forced);
  if (allowed < forced) ORRERY_PROBE(probes_, "region.log_gc.claimed");
  if (allowed > wanted) ORRERY_PROBE(probes_, "region.log_gc.forced");
  return std::max(wanted, allowed);
}

}  // namespace orrery
