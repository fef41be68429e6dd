#pragma once

#include <boost/container/deque.hpp>
#include <memory>
#include <optional>
#include <vector>

#include "raft/core/raft.h"
#include "raft/region/log/group_storage.h"
#include "raft/region/merge.h"
#include "raft/region/state_machine.h"

namespace orrery {

struct AppliedEntry {
  LogIndex index;
  Term term;
  uint64_t hash = 0;
  std::vector<ApplyOutcome> outcomes;
};

/// The effects of consecutive entries on their way into the engine.
struct ApplyBatch {
  std::unique_ptr<RowPortions> portions;  ///< May be null. They go first.
  WriteBatch writes;
  std::vector<AppliedEntry> entries;
  std::optional<RegionRecord> record;  ///< If the region changed.
  bool conf_changed = false;
  LogIndex conf_since;  ///< If conf_changed.
  LogIndex compact_to;
  bool hash_state = false;
  std::vector<Region> children;  ///< Of a split, which ends the batch.
  std::vector<std::unique_ptr<StateMachine>> machines;
  bool removed = false;             ///< This peer is no member any more: nothing behind that concerns it.
  std::optional<MergeState> merge;  ///< After a step of a merge, which ends the batch.
  RegionId absorbed;                ///< By that step.

  bool full() const { return hash_state || removed || !children.empty() || merge; }
};

/// What one replica has committed and not applied: entries in log order, and before them at most one batch that is
/// built and not yet in the engine. Owned by the peer. Never suspends.
class ApplyQueue {
 public:
  /// Moves the committed entries and their configurations out of `ready`.
  void Push(raft::Ready& ready);
  /// Drops everything, because a snapshot replaces it. Returns the pending batch, if there was one.
  std::optional<ApplyBatch> Clear();
  /// Gives memory back.
  void Rest();

  bool has_entries() const { return !entries_.empty(); }
  /// Whether the entries fill a batch, include more than plain commands, or were there at MakeDue.
  bool is_due() const { return due_ > 0; }
  void MakeDue();
  /// How many of the first entries fit into one batch.
  size_t EntriesOfOneBatch() const;
  const raft::Entry& entry(size_t position) const { return entries_[position]; }
  void PopEntries(size_t count);
  /// The configuration that the entry at `index` makes. Requires: it is the first change that was not taken.
  raft::ConfState TakeConf(LogIndex index);

  bool has_pending() const { return pending_.has_value(); }
  /// Requires: !has_pending().
  void SetPending(ApplyBatch batch);
  /// Require: has_pending().
  const ApplyBatch& pending() const { return *pending_; }
  ApplyBatch TakePending();

 private:
  boost::container::deque<raft::Entry> entries_;
  boost::container::deque<raft::ConfAt> confs_;
  std::optional<ApplyBatch> pending_;
  size_t due_ = 0;             ///< So many of the first entries are.
  size_t deferred_bytes_ = 0;  ///< Of the others.
};

}  // namespace orrery
