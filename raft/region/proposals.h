#pragma once

#include <boost/container/deque.hpp>
#include <vector>

#include "raft/core/raft.h"
#include "raft/region/budget.h"
#include "raft/region/leadership.h"
#include "raft/region/log/region_command.h"
#include "raft/region/options.h"
#include "runtime/clock.h"

namespace orrery {

/// A leader's commands on their way: those that wait to be packed into entries, and those in the log whose proposers
/// wait for the outcome. Owned by the peer. Never suspends.
///
/// A decision may build on what was proposed before it, so if one command is refused, all that wait behind it are. For
/// the same reason nothing goes into the log behind a split before that is applied: it would belong to the old version.
///
/// While too much is uncommitted, commands keep their place. If they were refused, whoever proposes right after each
/// commit would starve the others.
class Proposals {
 public:
  using Done = Leadership::ProposeDone;

  /// `budgets` count the bytes that wait in all regions of the store. Those of regions that cannot commit do not keep
  /// out the commands of a region that can.
  Proposals(const RegionOptions& options, StoreBudgets& budgets, Probes& probes, Clock& clock)
      : options_(options),
        probes_(probes),
        clock_(clock),
        waiting_bytes_(budgets.pending_bytes),
        blocked_bytes_(budgets.blocked_bytes) {}

  /// `version` is that of the region for which the command was made.
  void Add(uint64_t version, Bytes command, Done done);
  /// A command of the shell's own; its entry holds nothing else.
  void AddShell(const RegionCommand& command, Done done);
  /// Keeps all commands out of the log until Release, or until the leadership ends.
  void Hold() { held_ = true; }
  /// Ends the hold. `command` goes into the log before those that have waited.
  void Release(const RegionCommand& command, Done done);
  bool held() const { return held_; }
  /// Whether Flush has something to do.
  bool MayFlush(const raft::Raft& raft) const {
    return !waiting_.empty() && !splitting_ && !held_ && raft.HasRoomFor(room_needed_);
  }
  bool has_waiting() const { return !waiting_.empty(); }
  /// Whether the commands that wait should go on waiting for the entry before them, so that more share the next. They
  /// do only where commits are fast, and until they fill an entry or StopGathering is called.
  bool gathers() const {
    return commits_are_fast_ && !in_log_.empty() && !is_due_ && waiting_bytes_.used() < options_.entry_bytes_max;
  }
  void StopGathering() { is_due_ = !waiting_.empty(); }
  /// Whether any command waits or stands in the log without its outcome.
  bool any() const { return !waiting_.empty() || !in_log_.empty() || splitting_ || held_; }
  /// A split, or a step of a merge, stands in the log and is not applied.
  bool splitting() const { return splitting_; }

  /// Nothing waits, and nothing will for long: gives memory back.
  void Rest();
  /// Gives what waits to `raft`, packed: one entry at least, then until they have `bytes_max`. `not_leader` is the
  /// answer where that is why it refuses.
  void Flush(raft::Raft& raft, uint64_t version, const Status& not_leader, size_t bytes_max);
  /// The entry at (index, term) was applied, with these outcomes: one for each of its commands.
  void Resolve(LogIndex index, Term term, const std::vector<ApplyOutcome>& outcomes);
  /// Answers all commands that wait with `why`. They have no effect.
  void RefuseWaiting(const Status& why);
  /// How long the entry whose proposers are being answered had waited to be given to Raft.
  Duration queued_for() const { return queued_for_; }
  /// Leadership ended. What stands in the log may still be committed by another leader: `in_log`. What only waited
  /// certainly will not: `not_in_log`.
  void Abandon(const Status& in_log, const Status& not_in_log);

 private:
  struct Waiting {
    uint64_t version = 0;
    Bytes command;
    raft::EntryKind kind = raft::EntryKind::kCommand;
    bool is_split = false;
    bool refused = false;  ///< There was no room for it.
    Done done;
    Instant added = {};
  };
  struct InLog {
    LogIndex index;
    Term term;
    std::vector<Done> done;
    Duration queued_for{0};
    Instant proposed = {};
  };

  bool blocked() const { return !waiting_.empty() && (room_needed_ > 0 || splitting_ || held_); }
  void SetWaitingBytes(uint64_t bytes);
  size_t PackFrom(size_t first) const;
  Status Propose(raft::Raft& raft, uint64_t version, size_t first, size_t end);

  const RegionOptions& options_;
  Probes& probes_;
  Clock& clock_;
  Duration queued_for_{0};
  std::vector<Waiting> waiting_;
  BudgetShare waiting_bytes_;
  BudgetShare blocked_bytes_;  ///< The same while it is blocked(), else 0.
  boost::container::deque<InLog> in_log_;
  size_t room_needed_ = 0;  ///< Bytes of the entry that did not fit at the last Flush.
  bool splitting_ = false;
  bool held_ = false;
  bool commits_are_fast_ = false;
  bool is_due_ = false;
  LogIndex split_at_;
};

}  // namespace orrery
