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

/// One log entry of an ApplyBatch, with the outcomes of its commands.
struct AppliedEntry {
  LogIndex index;
  Term term;
  uint64_t hash = 0;
  std::vector<ApplyOutcome> outcomes;
};

/// The effects of consecutive log entries, collected before they are written to the engine.
struct ApplyBatch {
  std::unique_ptr<RowPortions> portions;  ///< Rows that are written in steps before `writes`; null if there are none.
  WriteBatch writes;
  std::vector<AppliedEntry> entries;
  std::shared_ptr<const Fences> fences_before;  ///< While the batch is pending, the machine is ahead of the rows.
  std::optional<RegionRecord> record;           ///< The region's new record; nullopt if the region is unchanged.
  bool conf_changed = false;
  LogIndex conf_since;  ///< If `conf_changed`, the log index from which the new configuration counts.
  LogIndex compact_to;
  bool hash_state = false;
  std::vector<Region> children;  ///< The regions that a split creates. A split ends the batch.
  std::vector<std::unique_ptr<StateMachine>> machines;
  bool removed = false;             ///< True if an entry removed this peer, which then applies no later entries.
  std::optional<MergeState> merge;  ///< The new merge state, if an entry was a merge step. That ends the batch.
  RegionId absorbed;                ///< The source region that the merge step absorbed; invalid if there is none.

  bool full() const { return hash_state || removed || !children.empty() || merge; }
};

/// The entries that one replica has committed but not applied, in log order. They are preceded by at most one pending
/// batch, which is built but not yet written to the engine. Owned by the peer. Never suspends.
class ApplyQueue {
 public:
  /// Moves the committed entries and their configurations out of `ready`.
  void Push(raft::Ready& ready);
  /// Drops everything, because a snapshot replaces it. Returns the pending batch, if there was one.
  std::optional<ApplyBatch> Clear();
  /// Releases the queue's unused memory.
  void Rest();

  bool has_entries() const { return !entries_.empty(); }
  /// Returns whether some entries must be applied without waiting for more: they fill a batch, include an entry other
  /// than a plain command, or were queued when MakeDue was called.
  bool is_due() const { return due_ > 0; }
  void MakeDue();
  /// Returns how many entries from the front of the queue fit into one batch.
  size_t EntriesOfOneBatch() const;
  const raft::Entry& entry(size_t position) const { return entries_[position]; }
  void PopEntries(size_t count);
  /// Removes and returns the configuration that the entry at `index` creates. Requires: it is the oldest queued change.
  raft::ConfState TakeConf(LogIndex index);

  bool has_pending() const { return pending_.has_value(); }
  /// Stores a built batch until it can be written to the engine. Requires: !has_pending().
  void SetPending(ApplyBatch batch);
  /// Both pending() and TakePending() require has_pending().
  const ApplyBatch& pending() const { return *pending_; }
  ApplyBatch TakePending();

 private:
  boost::container::deque<raft::Entry> entries_;
  boost::container::deque<raft::ConfAt> confs_;
  std::optional<ApplyBatch> pending_;
  /// The number of entries at the front of the queue that must be applied without waiting for a fuller batch.
  size_t due_ = 0;
  size_t deferred_bytes_ = 0;  ///< The total payload size of the entries that may still wait.
};

}  // namespace orrery
