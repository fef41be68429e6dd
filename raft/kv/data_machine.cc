#include "raft/kv/data_machine.h"

#include <algorithm>
#include <tuple>

#include "raft/region/region_keys.h"
#include "runtime/base/probe.h"
#include "runtime/base/tunable_size.h"
#include "runtime/fiber/long_work.h"
#include "storage/key_codec.h"

namespace orrery {
namespace {

constexpr uint8_t kTableVersion = 1;
constexpr ByteView kTable = "t";
constexpr ByteView kJournal = kWriteIdsName;
constexpr ByteView kBehindJournal = "k";
constexpr ByteView kGarbage = "g";
constexpr ByteView kMerged = "m";
constexpr ByteView kFences = "f";
constexpr ByteView kErased = "e";
/// The memory is stored whole once the journal has at least so many rows and as many bytes as the memory: so a write
/// costs about twice its journal, and a start reads little.
constexpr TunableSize kJournalRowsMin("size.kv.journal_rows", 64);
/// With fewer, sorting all rows gains more than portions do.
constexpr size_t kPortionsMin = 4;

Bytes JournalKey(RegionId region, uint64_t ordinal) {
  Bytes key = MachineKey(region, kJournal);
  Encoder(key).BigEndian64(ordinal);
  return key;
}

Bytes EncodeTable(LogIndex index, const WriteMemory& memory) {
  Bytes table;
  Encoder encoder(table);
  encoder.Fixed8(kTableVersion).Varint(index.value());
  memory.EncodeTo(encoder);
  return table;
}

Result<LogIndex> DecodeTable(ByteView bytes, WriteMemory& memory) {
  Decoder decoder(bytes);
  const uint8_t version = decoder.Fixed8();
  if (decoder.ok() && version != kTableVersion) {
    return Status(StatusCode::kVersionMismatch, "write memory has format " + std::to_string(version) + ", known is 1");
  }
  const LogIndex index(decoder.Varint());
  ORRERY_RETURN_IF_ERROR(memory.DecodeFrom(decoder));
  return index;
}

/// In order of key, because the engine inserts neighbours one after the other much faster than keys from everywhere; of
/// several changes of one row only the last, because the batch takes effect as a whole.
void WriteRows(std::span<RowChangeView> rows, Probes& probes, WriteBatch& out) {
  const auto place = [](const RowChangeView& row) { return std::tie(row.family, row.key); };
  if (!std::ranges::is_sorted(rows, {}, place)) std::ranges::stable_sort(rows, {}, place);  // It would allocate.
  for (size_t i = 0; i < rows.size(); ++i) {
    const RowChangeView& row = rows[i];
    if (i + 1 < rows.size() && place(rows[i + 1]) == place(row)) {
      ORRERY_PROBE(probes, "kv.apply.overwritten_in_batch");
      continue;
    }
    if (row.value) {
      out.Put(row.family, row.key, *row.value);
    } else {
      out.Delete(row.family, row.key);
    }
  }
}

size_t WorkOf(const RowChangeView& row) {
  return WorkOfRows(1, row.key.size() + (row.value ? row.value->size() : 0));
}

}  // namespace

Status DataMachine::Load(EngineReader& engine) {
  memory_ = WriteMemory();
  entry_ = LogIndex();
  journal_.Clear();
  rows_.clear();
  table_bytes_ = 0;
  ORRERY_RETURN_IF_ERROR(LoadGarbage(engine));
  ORRERY_RETURN_IF_ERROR(LoadMerged(engine));
  ORRERY_RETURN_IF_ERROR(LoadFences(engine));
  ORRERY_RETURN_IF_ERROR(LoadErased(engine));
  LogIndex table_index;
  ORRERY_ASSIGN_OR_RETURN(const std::optional<Bytes> table,
                          engine.Get(ColumnFamily::kMeta, MachineKey(region_, kTable)));
  if (table) {
    ORRERY_ASSIGN_OR_RETURN(table_index, DecodeTable(*table, memory_));
    table_bytes_ = table->size();
  }
  return LoadJournal(engine, table_index);
}

Status DataMachine::LoadGarbage(EngineReader& engine) {
  garbage_ = GarbagePoints();
  ORRERY_ASSIGN_OR_RETURN(const std::optional<Bytes> points,
                          engine.Get(ColumnFamily::kMeta, MachineKey(region_, kGarbage)));
  if (!points) return Status::Ok();
  Decoder decoder(*points);
  garbage_.safe = Timestamp(decoder.Varint());
  garbage_.removed = Timestamp(decoder.Varint());
  return decoder.Finish("garbage points");
}

Status DataMachine::LoadJournal(EngineReader& engine, LogIndex table_index) {
  journal_rows_ = 0;
  journal_bytes_ = 0;
  const KeyRange rows{.family = ColumnFamily::kMeta,
                      .begin = MachineKey(region_, kJournal),
                      .end = MachineKey(region_, kBehindJournal)};
  const std::unique_ptr<EngineIterator> row = engine.NewIterator(rows);
  for (row->SeekToFirst(); row->Valid(); row->Next()) {
    Decoder decoder(row->value());
    const LogIndex index(decoder.Varint());
    if (index <= table_index) break;  // This one and those behind it were left over.
    ORRERY_RETURN_IF_ERROR(WriteJournal::Replay(decoder.Rest(), memory_));
    ++journal_rows_;
    journal_bytes_ += row->value().size();
  }
  return row->status();
}

Result<ApplyOutcome> DataMachine::Apply(const LogPosition& at, ByteView command, WriteBatch& out) {
  ORRERY_ASSERT(at.index >= entry_);
  entry_ = at.index;
  ORRERY_RETURN_IF_ERROR(DecodeDataCommand(command, command_));
  ApplyOutcome outcome{.index = at.index};
  switch (command_.kind) {
    case DataCommandKind::kWrite:
      outcome.code = ApplyWrite();
      if (command_.erased) {
        ErasedRanges erased = erased_;
        erased.Add(*command_.erased);
        SetErased(std::move(erased), out);
      }
      break;
    case DataCommandKind::kClock:
      if (memory_.MoveClock(command_.clock_ms)) journal_.AddClock(command_.clock_ms);
      break;
    case DataCommandKind::kGarbage: RaiseGarbage(command_.garbage, out); break;
    case DataCommandKind::kFence: {
      Fences fences = fences_ ? *fences_ : Fences();
      fences.Apply(command_.fence);
      if (!fences_ || fences != *fences_) SetFences(std::move(fences), out);
      if (command_.fence.phase == FencePhase::kDropped) DropKeyspace(command_.fence, out);
      break;
    }
  }
  return outcome;
}

/// The leader has cut the ranges of `change` to the region.
void DataMachine::DropKeyspace(const Fence& change, WriteBatch& out) {
  ORRERY_PROBE(probes_, "kv.keyspace.dropped");
  ++row_writes_;
  std::erase_if(rows_, [&](const RowChangeView& row) { return row.value && fences_->IsDropped(row.key); });
  for (const KeySpan& keys : change.ranges) {
    for (const ColumnFamily family : kReplicatedFamilies) out.DeleteRange(family, keys.begin, keys.end);
  }
  if (change.commit == Timestamp()) return;
  ErasedRanges erased = erased_;
  erased.Add({.keys = change.ranges.back(), .at = change.commit});
  SetErased(std::move(erased), out);
}

void DataMachine::RaiseGarbage(const GarbagePoints& points, WriteBatch& out) {
  garbage_.safe = std::max(garbage_.safe, points.safe);
  garbage_.removed = std::max(garbage_.removed, points.removed);
  PutGarbage(out);
  ErasedRanges erased = erased_;
  erased.DropUpTo(garbage_.safe);
  SetErased(std::move(erased), out);
}

void DataMachine::PutGarbage(WriteBatch& out) const {
  Bytes row;
  Encoder(row).Varint(garbage_.safe.value()).Varint(garbage_.removed.value());
  out.Put(ColumnFamily::kMeta, MachineKey(region_, kGarbage), row);
}

StatusCode DataMachine::ApplyWrite() {
  if (command_.id.named()) {
    switch (memory_.Admit(command_.id, command_.comparison_failed)) {
      case WriteMemory::Verdict::kNew: break;
      case WriteMemory::Verdict::kTookEffect:
      case WriteMemory::Verdict::kComparisonFailed: return StatusCode::kAlreadyExists;
      case WriteMemory::Verdict::kNumberForgotten:
      case WriteMemory::Verdict::kSessionForgotten: return StatusCode::kUnknownOutcome;
      case WriteMemory::Verdict::kTooManySessions: return StatusCode::kBusy;
    }
    journal_.AddWrite(command_.id, command_.comparison_failed);
  }
  if (!command_.rows.empty()) ++row_writes_;
  // A commit that was decided before the drop would leave a version without its value.
  if (fences_) std::erase_if(command_.rows, [&](auto& row) { return row.value && fences_->IsDropped(row.key); });
  rows_.insert(rows_.end(), command_.rows.begin(), command_.rows.end());
  return StatusCode::kOk;
}

NextRows DataMachine::TakeManyRows() {
  // Legal: any batch may be written in portions.
  const size_t portion_work = probes_.Buggify("kv.apply.small_portions", 0.5) ? 1 : kWorkUnitsPerSlice;
  const size_t many = kPortionsMin * portion_work;
  size_t work = 0;
  for (size_t i = 0; i < rows_.size() && work < many; ++i) work += WorkOf(rows_[i]);
  if (rows_.size() < 2 || work < many) return {};
  command_.rows = std::vector<RowChangeView>();  // It would keep the memory.
  return [rows = std::exchange(rows_, {}), next = size_t{0}, portion_work, &probes = probes_](WriteBatch& out) mutable {
    const size_t first = next;
    for (size_t done = 0; next < rows.size() && done < portion_work; ++next) done += WorkOf(rows[next]);
    WriteRows(std::span(rows).subspan(first, next - first), probes, out);
    return next < rows.size();
  };
}

void DataMachine::FinishBatch(LogIndex last, WriteBatch& out) {
  ORRERY_ASSERT(last >= entry_);
  PutJournal(out);
  WriteRows(rows_, probes_, out);
  rows_.clear();
}

/// Stores what the batch changed in the memory.
void DataMachine::PutJournal(WriteBatch& out) {
  if (journal_.empty()) return;
  Bytes index;
  Encoder(index).Varint(entry_.value());
  out.Put(ColumnFamily::kMeta, JournalKey(region_, journal_rows_), index, journal_.bytes());
  ++journal_rows_;
  journal_bytes_ += index.size() + journal_.bytes().size();
  journal_.Clear();
  if (journal_bytes_ >= table_bytes_ && kJournalRowsMin.ReachedBy(journal_rows_)) PutTable(entry_, out);
}

void DataMachine::PutTable(LogIndex index, WriteBatch& out) {
  const Bytes table = EncodeTable(index, memory_);
  out.Put(ColumnFamily::kMeta, MachineKey(region_, kTable), table);
  table_bytes_ = table.size();
  journal_rows_ = 0;
  journal_bytes_ = 0;
}

void DataMachine::AppendReplicated(Bytes& out) const {
  Encoder encoder(out);
  memory_.EncodeTo(encoder);
  encoder.Varint(garbage_.safe.value()).Varint(garbage_.removed.value());
  if (merged_at_version_ != 0) encoder.Varint(merged_at_version_);
  if (fences_) encoder.Raw(fences_->Encode());
  encoder.Raw(erased_.Encode());
}

std::unique_ptr<StateMachine> DataMachine::Split(const Region& child, WriteBatch& out) const {
  ORRERY_ASSERT(journal_.empty());
  ORRERY_ASSERT(rows_.empty());
  auto machine = std::make_unique<DataMachine>(child.id, probes_);
  machine->memory_ = memory_;
  machine->PutTable(LogIndex(), out);  // Before its first entry.
  machine->garbage_ = garbage_;
  if (garbage_.safe != Timestamp()) machine->PutGarbage(out);
  if (merged_at_version_ != 0) machine->SetMerged(merged_at_version_, out);
  machine->fences_ = fences_;
  machine->SetErased(erased_, out);
  machine->Shrink(child.begin, child.end, out);
  return machine;
}

void DataMachine::Shrink(ByteView begin, ByteView end, WriteBatch& out) {
  ErasedRanges erased = erased_;
  erased.KeepWithin(begin, end);
  SetErased(std::move(erased), out);
  if (!fences_) return;
  if (!fences_->jobs().empty()) ORRERY_PROBE(probes_, "kv.fence.split");
  Fences fences = *fences_;
  fences.KeepWithin(begin, end);
  SetFences(std::move(fences), out);
}

void DataMachine::SetFences(Fences fences, WriteBatch& out) {
  out.Put(ColumnFamily::kMeta, MachineKey(region_, kFences), fences.Encode());
  fences_ = std::make_shared<const Fences>(std::move(fences));
}

Status DataMachine::LoadFences(EngineReader& engine) {
  fences_ = nullptr;
  ORRERY_ASSIGN_OR_RETURN(const std::optional<Bytes> row,
                          engine.Get(ColumnFamily::kMeta, MachineKey(region_, kFences)));
  if (!row) return Status::Ok();
  ORRERY_ASSIGN_OR_RETURN(Fences fences, Fences::Decode(*row));
  fences_ = std::make_shared<const Fences>(std::move(fences));
  return Status::Ok();
}

void DataMachine::SetErased(ErasedRanges erased, WriteBatch& out) {
  if (erased == erased_) return;
  erased_ = std::move(erased);
  const Bytes key = MachineKey(region_, kErased);
  erased_.ranges().empty() ? out.Delete(ColumnFamily::kMeta, key) : out.Put(ColumnFamily::kMeta, key, erased_.Encode());
}

Status DataMachine::LoadErased(EngineReader& engine) {
  ORRERY_ASSIGN_OR_RETURN(const std::optional<Bytes> row,
                          engine.Get(ColumnFamily::kMeta, MachineKey(region_, kErased)));
  ORRERY_ASSIGN_OR_RETURN(erased_, ErasedRanges::Decode(row.value_or(Bytes())));
  return Status::Ok();
}

void DataMachine::Absorb(const StateMachine& source, LogIndex index, uint64_t version, WriteBatch& out) {
  ORRERY_ASSERT(journal_.empty());
  const auto& other = dynamic_cast<const DataMachine&>(source);
  memory_.Absorb(other.memory_);
  PutTable(index, out);
  if (other.garbage_.safe != Timestamp()) RaiseGarbage(other.garbage_, out);
  SetMerged(version, out);
  ErasedRanges erased = erased_;
  for (const ErasedRange& range : other.erased_.ranges()) erased.Add(range);
  SetErased(std::move(erased), out);
  if (!other.fences_) return;
  if (!other.fences_->jobs().empty()) ORRERY_PROBE(probes_, "kv.fence.merged");
  Fences fences = fences_ ? *fences_ : Fences();
  fences.Absorb(*other.fences_);
  SetFences(std::move(fences), out);
}

void DataMachine::SetMerged(uint64_t version, WriteBatch& out) {
  merged_at_version_ = version;
  Bytes row;
  Encoder(row).Varint(version);
  out.Put(ColumnFamily::kMeta, MachineKey(region_, kMerged), row);
}

Status DataMachine::LoadMerged(EngineReader& engine) {
  merged_at_version_ = 0;
  ORRERY_ASSIGN_OR_RETURN(const std::optional<Bytes> row,
                          engine.Get(ColumnFamily::kMeta, MachineKey(region_, kMerged)));
  if (!row) return Status::Ok();
  Decoder decoder(*row);
  merged_at_version_ = decoder.Varint();
  return decoder.Finish("version of the last merge");
}

}  // namespace orrery
