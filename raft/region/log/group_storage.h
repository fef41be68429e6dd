#pragma once

#include <optional>

#include "api/region.h"
#include "raft/core/log_reader.h"
#include "raft/core/ready.h"
#include "raft/core/types.h"
#include "raft/region/log/old_entries.h"
#include "storage/raft_log/log_store.h"

namespace orrery {

/// GroupRecord::kApplyState: what the replica's data holds. Written in the batch that holds it.
struct ApplyRecord {
  LogIndex applied;
  Term term;  ///< Of the entry at `applied`.
};
Bytes EncodeApplyRecord(const ApplyRecord& record);
Result<ApplyRecord> DecodeApplyRecord(ByteView bytes);
/// As of which entry the region's rows are, in the engine's own words; nothing if they are not in memory. Never
/// suspends.
std::optional<LogIndex> AppliedIn(Engine& engine, RegionId region);

/// GroupRecord::kRegionState: which peer of what region this replica is. As of the applied state: written in the batch
/// that changes it.
struct RegionRecord {
  PeerId self;
  RegionEpoch epoch;
  Bytes begin;
  Bytes end;
  raft::ConfState conf;  ///< Empty: the replica waits for its first snapshot.
  /// The last split applied, while some of its children here have not heard of a commit: see Peer::SplitSettled().
  LogIndex split_at;
  std::vector<RegionId> unsettled;
};
Bytes EncodeRegionRecord(const RegionRecord& record);
Result<RegionRecord> DecodeRegionRecord(ByteView bytes);

/// Writes what a founding member stores before its first start: an empty log behind the bootstrap position. Requires:
/// `log` was just created at raft::kBootstrapIndex.
void PutFounder(WriteBatch& batch, GroupLog& log, const RegionRecord& record);

/// raft/core's view of one group's storage, and the way its Readies get there. Owned by the peer; never suspends.
class GroupStorage final : public raft::LogReader {
 public:
  explicit GroupStorage(GroupLog& log) : log_(log) {}

  /// Reads the records back after a restart. kCorruption.
  Status Load();

  raft::InitialState Initial() const override;
  LogIndex FirstIndex() const override { return log_.FirstIndex(); }
  LogIndex LastIndex() const override { return log_.LastIndex(); }
  Result<Term> TermAt(LogIndex index) const override { return log_.TermAt(index); }
  Status Entries(LogIndex begin, LogIndex end, size_t bytes_max, std::vector<raft::Entry>& out) const override;
  bool Prefetch(LogIndex begin, LogIndex end, size_t bytes_max) const override;
  Result<raft::SnapshotMeta> Snapshot() const override;

  /// What `ready` wants persisted, but for its snapshot. Returns the bytes of the entries.
  size_t Put(WriteBatch& batch, const raft::Ready& ready);
  void PutApplied(WriteBatch& batch, ApplyRecord record);
  void PutRegion(WriteBatch& batch, const RegionRecord& record);
  /// The log goes on behind the snapshot, whose content is the applied state of `record`.
  void ResetTo(WriteBatch& batch, const raft::SnapshotMeta& meta, const RegionRecord& record);
  void CompactTo(WriteBatch& batch, LogIndex index) { log_.CompactTo(batch, index); }

  OldEntries& old_entries() { return old_entries_; }
  const ApplyRecord& applied() const { return applied_; }
  const RegionRecord& record() const { return region_; }

 private:
  GroupLog& log_;
  mutable OldEntries old_entries_;  ///< A cache.
  raft::HardState hard_state_;
  ApplyRecord applied_;
  RegionRecord region_;
};

}  // namespace orrery
