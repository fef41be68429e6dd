#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>

#include "raft/core/raft.h"
#include "raft/region/budget.h"
#include "raft/region/log/log_claims.h"
#include "raft/region/log/log_sizes.h"
#include "raft/region/options.h"
#include "runtime/base/function_ref.h"

namespace orrery {

class Probes;

/// Tracks the size of one replica's Raft log, and decides how far it may be truncated. The leader keeps what the
/// slowest follower lacks, within limits, so that a follower that is down for long needs a snapshot instead of filling
/// the leader's disk. The limits do not apply to entries that a follower needs after a snapshot in transit (LogClaims).
/// The store limits the bytes of all logs together, through GiveUp. Owned by the peer; the referenced objects must
/// outlive it. Never suspends.
class LogRetention {
 public:
  /// `budget` is shared by the logs of all replicas on the store, and counts bytes.
  LogRetention(const RegionOptions& options, Budget& budget, Probes& probes)
      : options_(options), probes_(probes), share_(budget) {}

  /// Restarts the accounting for a log whose entries follow `base`, end at `last`, and total about `bytes`.
  void Reset(LogIndex base, LogIndex last, uint64_t bytes);
  /// Restarts the accounting after a snapshot as of `base` was installed.
  void OnInstalled(LogIndex base, LogIndex last);
  void OnAppended(LogIndex first, LogIndex last, uint64_t bytes);
  void OnCompacted(LogIndex index);
  uint64_t bytes() const { return share_.used(); }

  /// Records an applied command that lets every replica truncate its log up to `index`. Requires: `index` is applied.
  void AllowCut(LogIndex index) { allowed_cut_ = std::max(allowed_cut_, index); }
  /// The index up to which this replica may truncate its log, by a command or by GiveUp.
  LogIndex allowed_cut() const { return std::max(allowed_cut_, given_up_); }
  /// The bytes that remain after that truncation.
  uint64_t kept_bytes() const { return sizes_.BytesAfter(allowed_cut()); }

  /// Counts one tick of a leader or follower that has applied up to `applied`.
  void NoteApplied(LogIndex applied);
  /// Lets this replica truncate its whole log, except for the entries that live followers may still lack. A leader
  /// proposes the same truncation with a later Tick. `first` is the log's first index. Returns false if there is too
  /// little to truncate.
  bool GiveUp(const raft::Raft& raft, LogIndex first, LogIndex applied, bool is_asleep);

  // --- Leader only ------------------------------------------------------------------------------------------------

  /// Counts one tick. Returns the index up to which to propose truncation, or nullopt if none is due or worth an entry.
  /// `first` is the log's first index. If `is_aged` (Engine::HoldsAgedEntries), no entry that all members have is kept.
  std::optional<LogIndex> Tick(const raft::Raft& raft, LogIndex first, LogIndex applied, FunctionRef<bool()> is_aged);
  /// Returns the last index that may be truncated, keeping up to `keep_entries` applied entries if the limits allow.
  LogIndex SafeToCompact(const raft::Raft& raft, LogIndex applied, uint64_t keep_entries) const;
  LogClaims& claims() { return claims_; }

 private:
  const RegionOptions& options_;
  Probes& probes_;
  LogSizes sizes_;
  BudgetShare share_;
  LogClaims claims_;
  LogIndex allowed_cut_;
  LogIndex given_up_;
  LogIndex installed_;         ///< The index of the last snapshot that was installed since the start; 0 if none was.
  LogIndex applied_recently_;  ///< The applied index of at most one election timeout ago.
  LogIndex applied_earlier_;   ///< The applied index of one election timeout before that.
  uint32_t applied_ticks_ = 0;
  uint32_t ticks_ = 0;
};

}  // namespace orrery
