#pragma once

#include <memory>
#include <vector>

#include "raft/kv/command.h"
#include "raft/kv/write_memory.h"
#include "raft/region/state_machine.h"

namespace orrery {

class Probes;

/// What a region with data replicates: its rows, and its memory of writes with its clock. Commands are plain changes:
/// whatever had to be read or compared was so by the leader (region_writes.h).
///
/// Its own rows, below MachineKey(region, ...); what they load as is a function of the log, however it was cut:
///
///   't'                           the memory, whole: version, index of the entry that it includes, WriteMemory
///   'j' ordinal (8, big-endian)   what one batch changed since: its last index, WriteJournal. After each 't',
///                                 ordinals begin at 0 again; rows that 't' includes are left over and count for
///                                 nothing.
///   'g'                           the region's GarbagePoints, once it has some: safe:varint removed:varint
///   'm'                           the version of its last merge, or of an ancestor's, once there was one: varint
///   'f'                           its Fences, once it has had any
///   'e'                           its ErasedRanges, while it has any
class DataMachine final : public StateMachine {
 public:
  /// `probes` outlives it.
  DataMachine(RegionId region, Probes& probes) : region_(region), probes_(probes) {}

  Status Load(EngineReader& engine) override;
  /// kOk: the write took effect, or closed its number. kAlreadyExists: one of its name did before. kUnknownOutcome: it
  /// is of a session or number that was forgotten. kBusy: there are too many sessions. Leaders propose only what will
  /// be kOk.
  Result<ApplyOutcome> Apply(const LogPosition& at, ByteView command, WriteBatch& out) override;
  NextRows TakeManyRows() override;
  void FinishBatch(LogIndex last, WriteBatch& out) override;
  void AppendReplicated(Bytes& out) const override;
  std::unique_ptr<StateMachine> Split(const Region& child, WriteBatch& out) const override;
  void Absorb(const StateMachine& source, LogIndex index, uint64_t version, WriteBatch& out) override;
  void Shrink(ByteView begin, ByteView end, WriteBatch& out) override;
  std::shared_ptr<const Fences> fences() const override { return fences_; }

  /// As of the last entry applied.
  const WriteMemory& memory() const { return memory_; }
  /// The same. May be ahead of the rows that readers see.
  const GarbagePoints& garbage() const { return garbage_; }
  /// The same.
  const ErasedRanges& erased() const { return erased_; }
  /// The region version at which memory() last came to include another region's; 0: never.
  uint64_t merged_at_version() const { return merged_at_version_; }
  /// Grows with every applied command that changes rows. Not replicated: comparable within one leadership only.
  uint64_t row_writes() const { return row_writes_; }

 private:
  StatusCode ApplyWrite();
  void DropKeyspace(const Fence& change, WriteBatch& out);
  void PutJournal(WriteBatch& out);
  void PutTable(LogIndex index, WriteBatch& out);
  void RaiseGarbage(const GarbagePoints& points, WriteBatch& out);
  void PutGarbage(WriteBatch& out) const;
  Status LoadGarbage(EngineReader& engine);
  void SetMerged(uint64_t version, WriteBatch& out);
  Status LoadMerged(EngineReader& engine);
  void SetFences(Fences fences, WriteBatch& out);
  Status LoadFences(EngineReader& engine);
  void SetErased(ErasedRanges erased, WriteBatch& out);
  Status LoadErased(EngineReader& engine);
  Status LoadJournal(EngineReader& engine, LogIndex table_index);

  RegionId region_;
  Probes& probes_;
  WriteMemory memory_;
  GarbagePoints garbage_;
  ErasedRanges erased_;
  uint64_t merged_at_version_ = 0;
  std::shared_ptr<const Fences> fences_;  ///< Replaced, never changed: snapshots share it.
  uint64_t row_writes_ = 0;

  LogIndex entry_;        ///< The one whose commands are being applied; zero: none.
  WriteJournal journal_;  ///< Of the batch so far.
  uint64_t journal_rows_ = 0;
  size_t journal_bytes_ = 0;  ///< In those rows.
  size_t table_bytes_ = 0;

  DataCommand command_;              ///< Used again and again for its memory.
  std::vector<RowChangeView> rows_;  ///< What the batch writes, in the order of the log.
};

}  // namespace orrery
