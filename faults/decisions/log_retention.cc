#include "raft/region/log/log_retention.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>

#include "faults/decisions/subjects.h"
#include "raft/core/model/test_group.h"
#include "runtime/base/probe.h"

// A leader's log grows while its followers keep up, stall, or get snapshots. All entries of a trial have one size, so
// the check can count in entries.

namespace orrery::faults::decisions {
namespace {

class DrawnLog {
 public:
  explicit DrawnLog(Trial& trial)
      : trial_(trial), random_(trial.random), group_(1 + 2 * random_.Below(3), raft::Plain()) {
    group_.Elect(1);
    entry_bytes_ = std::array{100, 5'000, 90'000}[random_.Below(3)];
    options_.log_entries_min = std::array{0, 1, 8, 40}[random_.Below(4)];
    options_.log_entries_max = std::array{1, 10, 60, 1'000'000}[random_.Below(4)];
    options_.log_gc_ticks = options_.raft.election_ticks;
    retention_.Reset(LogIndex(), LogIndex(), 0);
    for (raft::Progress& each : progress()) each.match = LogIndex();
    trial_.Note(fmt::format("entries of {} bytes; keep {} to {} entries", entry_bytes_, options_.log_entries_min,
                            options_.log_entries_max));
  }

  /// Everything from one look at the log to the next.
  void Step() {
    const int64_t applied_before = applied_;
    const int64_t added = random_.Between(0, 25);
    if (added > 0)
      retention_.OnAppended(Index(last_ + 1), Index(last_ + added), static_cast<uint64_t>(added * entry_bytes_));
    last_ += added;
    applied_ = std::max(applied_, last_ - random_.Between(0, 3));
    const bool is_aged = random_.Chance(0.2);
    trial_.Note(fmt::format("entries {} to {}, applied {}, aged {}", cut_ + 1, last_, applied_, is_aged));
    Needs needs{applied_, applied_, applied_};
    for (raft::Progress& each : progress()) Follow(each, applied_before, needs);

    // A cut up to `spare` harms nobody, and the entries up to `excess` are beyond the limits.
    const int64_t kept =
        std::min(static_cast<int64_t>(options_.log_entries_min), applied_ - last_ + (1 << 20) / entry_bytes_);
    const int64_t spare = std::min(needs.anybody, is_aged ? applied_ : applied_ - kept);
    const int64_t excess = applied_ - static_cast<int64_t>(options_.log_entries_max);
    const int64_t most = std::max(spare, std::min(excess, needs.surely));
    const int64_t least = std::max(spare, std::min(excess, needs.perhaps));

    std::optional<LogIndex> cut;
    for (uint32_t tick = 0; tick < options_.log_gc_ticks; ++tick) {
      cut = retention_.Tick(group_.raft(1), Index(cut_ + 1), Index(applied_), [is_aged] { return is_aged; });
    }
    trial_.Note(fmt::format("cut: {}; right is {} to {}", cut ? ToString(*cut) : "none", least, most));
    const auto worthwhile =
        std::max<int64_t>(is_aged ? 4 : 2, is_aged ? 0 : static_cast<int64_t>(options_.log_entries_min) / 2);
    ORRERY_ASSERT_THAT(cut || least - cut_ < worthwhile, "a cut that is worth its entry is made");
    if (excess > std::max(spare, needs.surely)) trial_.Saw("kept beyond the limits");
    if (!cut) return trial_.Saw("no cut");
    ORRERY_ASSERT_THAT(*cut > Index(cut_), "a cut removes something");
    cut_ = static_cast<int64_t>(cut->value());
    ORRERY_ASSERT_THAT(cut_ <= most, "a cut keeps what is needed");
    ORRERY_ASSERT_THAT(cut_ >= least || is_aged, "a cut removes all that is due");
    trial_.Saw(cut_ > needs.anybody ? "cut past a follower" : (is_aged ? "aged cut" : "cut"));
    for (const raft::Progress& each : progress()) {
      if (each.match < *cut && !is_claiming_[each.peer]) passed_[each.peer] = cut_;
    }
    retention_.AllowCut(*cut);
    retention_.OnCompacted(*cut);
  }

 private:
  /// The last entries that followers do not need.
  struct Needs {
    int64_t anybody;
    int64_t surely;   ///< Counts only the followers for which the limits must give way.
    int64_t perhaps;  ///< Also counts those for which they may.
  };
  struct Snapshot {
    int64_t looks_sending = 0;
    int64_t looks_since = 0;
    bool is_behind = true;  ///< The follower has not caught up since.
  };

  static LogIndex Index(int64_t index) { return LogIndex(static_cast<uint64_t>(index)); }
  /// The group only lends its leader, and takes no further step.
  std::vector<raft::Progress>& progress() {
    return const_cast<std::vector<raft::Progress>&>(group_.raft(1).progress());  // NOLINT(*-const-cast)
  }

  void Follow(raft::Progress& follower, int64_t applied_before, Needs& needs) {
    using State = raft::ProgressState;
    auto has = static_cast<int64_t>(follower.match.value());
    if (follower.peer == PeerId(1)) {
      has = last_;
    } else if (follower.state == State::kSnapshot) {
      has = static_cast<int64_t>(follower.pending_snapshot.value());
      if (random_.Chance(0.5)) follower.state = State::kReplicate;
    } else if (has < cut_ && random_.Chance(0.4)) {
      follower.state = State::kSnapshot;
      follower.pending_snapshot = Index(has = applied_);
      retention_.claims().Begin(follower.peer, follower.pending_snapshot);
      snapshots_[follower.peer] = {};
      passed_[follower.peer] = 0;
    } else {
      follower.state = has < cut_ || random_.Chance(0.1) ? State::kProbe : State::kReplicate;
      if (has >= cut_ && random_.Chance(0.6)) has = random_.Chance(0.6) ? last_ : random_.Between(has, last_);
    }
    if (follower.state != State::kSnapshot) follower.match = Index(has);
    trial_.Note(fmt::format("  peer {}: {}, has {}", follower.peer.value(), ProgressStateName(follower.state), has));
    bool is_sure = follower.state == State::kReplicate && has >= applied_before;
    bool is_possible = false;
    if (const auto found = snapshots_.find(follower.peer); found != snapshots_.end()) {
      Snapshot& snapshot = found->second;
      ++(follower.state == State::kSnapshot ? snapshot.looks_sending : snapshot.looks_since);
      snapshot.is_behind &= follower.state == State::kSnapshot || has < applied_;
      // It has four times as long to catch up as the snapshot took, which was up to one look longer than counted.
      is_sure |= snapshot.is_behind && snapshot.looks_since <= 4 * snapshot.looks_sending;
      is_possible = snapshot.is_behind && snapshot.looks_since <= 4 * (snapshot.looks_sending + 1);
    }
    // No entry helps a follower that a cut has passed, until its next snapshot begins.
    if (has >= passed_[follower.peer]) needs.anybody = std::min(needs.anybody, has);
    is_claiming_[follower.peer] = is_possible;
    if (is_sure) needs.surely = std::min(needs.surely, has);
    if (is_sure || is_possible) needs.perhaps = std::min(needs.perhaps, has);
  }

  Trial& trial_;
  Random& random_;
  raft::TestGroup group_;
  int entry_bytes_ = 0;
  int64_t cut_ = 0;
  int64_t applied_ = 0;
  int64_t last_ = 0;
  std::map<PeerId, Snapshot> snapshots_;  ///< The last one of each follower.
  std::map<PeerId, int64_t> passed_;      ///< The cut that has left each follower behind; 0 if none has.
  std::map<PeerId, bool> is_claiming_;    ///< Whether each follower is still catching up after a snapshot.
  RegionOptions options_;
  NoProbes probes_;
  Budget budget_;
  LogRetention retention_{options_, budget_, probes_};
};

void TryLogRetention(Trial& trial) {
  DrawnLog log(trial);
  for (int step = 0; step < 40; ++step) log.Step();
}

}  // namespace

Subject LogRetentionSubject() {
  return {.name = "log-retention",
          .law = "a log keeps what followers need within its limits, and beyond them only for those that can catch up",
          .run = TryLogRetention,
          .states = 10,
          .cases = {"no cut", "cut", "aged cut", "cut past a follower", "kept beyond the limits"}};
}

}  // namespace orrery::faults::decisions
