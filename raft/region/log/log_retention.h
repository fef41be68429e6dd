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

/// How much of one replica's log is kept: its size, what followers need of it, and how far it may be cut. The leader
/// keeps what the slowest follower lacks, within bounds: a follower that is down for long costs a snapshot, not the
/// leader's disk. The bounds do not hold for what a follower needs behind a snapshot that it is being sent (LogClaims).
/// Owned by the peer; the references outlive it. Never suspends.
class LogRetention {
 public:
  /// `budget`: the log bytes of the whole store.
  LogRetention(const RegionOptions& options, Budget& budget, Probes& probes)
      : options_(options), probes_(probes), share_(budget) {}

  /// The log begins anew behind `base`; the entries up to `last` have about `bytes`.
  void Reset(LogIndex base, LogIndex last, uint64_t bytes);
  void OnAppended(LogIndex first, LogIndex last, uint64_t bytes);
  void OnCompacted(LogIndex index);
  uint64_t bytes() const { return share_.used(); }

  /// A command was applied that lets every replica cut up to `index`. Requires: `index` is applied.
  void AllowCut(LogIndex index) { allowed_cut_ = std::max(allowed_cut_, index); }
  LogIndex allowed_cut() const { return allowed_cut_; }

  // --- Leader only ------------------------------------------------------------------------------------------------

  /// One tick. Returns the cut to propose, if one is due and worth an entry. `first`: the first index of the log.
  /// `is_aged` answers as Engine::HoldsAgedEntries; then nothing is kept that all members have.
  std::optional<LogIndex> Tick(const raft::Raft& raft, LogIndex first, LogIndex applied, FunctionRef<bool()> is_aged);
  /// The last position that may go if `keep_entries` stay behind `applied`.
  LogIndex SafeToCompact(const raft::Raft& raft, LogIndex applied, uint64_t keep_entries) const;
  LogClaims& claims() { return claims_; }

 private:
  const RegionOptions& options_;
  Probes& probes_;
  LogSizes sizes_;
  BudgetShare share_;
  LogClaims claims_;
  LogIndex allowed_cut_;
  uint32_t ticks_ = 0;
};

}  // namespace orrery
