#include "storage/rocks/rocks_journal.h"

#include <rocksdb/file_system.h>

#include <algorithm>
#include <utility>
#include <vector>

#include "runtime/base/probe.h"
#include "runtime/base/random.h"
#include "runtime/base/tunable_size.h"
#include "runtime/clock.h"
#include "runtime/fiber/domain.h"
#include "storage/key_codec.h"
#include "storage/rocks/file_system_env.h"
#include "storage/rocks/rocks_engine_impl.h"

namespace orrery {
namespace {

using journal::HeldRows;
using journal::LogRow;
using journal::RecordKind;

constexpr Duration kJournalRetryPause = milliseconds(1);
/// What nobody syncs is written after one or two of these.
constexpr Duration kKeeperPause = milliseconds(250);
constexpr Duration kSlowRead = milliseconds(100);
constexpr TunableSize kSpillStepRows("size.storage.spilled_rows", 1024);
constexpr uint64_t kSpillStepBytes = uint64_t{1} << 20;
/// Fewer live entries are no reason to keep segments whose space is due.
constexpr TunableSize kSparedRowsMin("size.storage.spared_rows", 256);
/// Leaving rows out of a batch copies the others, which pays only if they are small on average.
constexpr size_t kDeferringRowBytesMax = 4096;

/// A checkpoint begins at three quarters of the size and leaves half; at twice the size writes wait for it.
/// Entries are aged behind a quarter.
struct JournalLimits {
  explicit JournalLimits(const EngineOptions& options)
      : young(options.wal_bytes_max / 4),
        kept(options.wal_bytes_max / 2),
        due(options.wal_bytes_max / 4 * 3),
        full(options.wal_bytes_max * 2),
        deferred_bytes(options.wal_bytes_max / 32) {}

  uint64_t young;
  uint64_t kept;
  uint64_t due;
  uint64_t full;
  uint64_t deferred_bytes;  ///< With more in memory, further rows enter RocksDB at once.
};

}  // namespace

class RocksJournal::FileSystem final : public rocksdb::FileSystemWrapper {
 public:
  FileSystem(const std::shared_ptr<rocksdb::FileSystem>& base, RocksJournal& owner)
      : FileSystemWrapper(base), owner_(owner), tables_(owner.core_.runtime.rocks.PathOf(owner.core_.options.folder)) {}

  const char* Name() const override { return "OrreryJournalOrder"; }

  rocksdb::IOStatus NewWritableFile(const std::string& path, const rocksdb::FileOptions& options,
                                    std::unique_ptr<rocksdb::FSWritableFile>* file,
                                    rocksdb::IODebugContext* debug) override {
    // What an import stages elsewhere holds no row of a memtable.
    const bool is_table = path.ends_with(".sst") && !path.starts_with(tables_ + ".import/");
    const Status status = is_table ? owner_.PrecedeTable() : Status::Ok();
    if (status.code() == StatusCode::kNoSpace) return rocksdb::IOStatus::NoSpace(status.ToString());
    if (!status.ok()) return rocksdb::IOStatus::IOError(status.ToString());
    return target()->NewWritableFile(path, options, file, debug);
  }

 private:
  RocksJournal& owner_;
  const std::string tables_;
};

std::unique_ptr<rocksdb::Env> RocksJournal::Wrap(rocksdb::Env* base) {
  return std::make_unique<FileSystemEnv>(base, std::make_shared<FileSystem>(base->GetFileSystem(), *this));
}

Status RocksJournal::PrecedeTable() {
  if (!is_active_) return Status::Ok();
  applying_.lock();
  applying_.unlock();
  return writer_->Seal();
}

void RocksJournal::Activate(journal::Resumption resumption) {
  salt_ = resumption.salt;
  writer_.emplace(core_.runtime.disk, core_.options.folder, core_.options.wal_bytes_max, std::move(resumption));
  is_active_ = true;
  core_.log = this;
}

Status RocksJournal::Recover(journal::Reader& reader) {
  Activate(reader.resumption());
  Result<WriteBatch> batch = WriteBatch();
  core_.runtime.offload.Run(Lane::kBackground, [&] {
    const Status synced = writer_->Sync();
    batch = synced.ok() ? reader.Next() : synced;
  });
  while (batch.ok() && !batch->empty()) {
    ORRERY_PROBE(core_.runtime.probes, "storage.journal.replayed");
    ORRERY_RETURN_IF_ERROR(WriteUnjournaled([&]() -> const WriteBatch& { return *batch; }));
    core_.runtime.offload.Run(Lane::kBackground, [&] { batch = reader.Next(); });
  }
  return batch.status();
}

Status RocksJournal::Start() {
  if (is_active_) return Status::Ok();
  ORRERY_ASSERT(!is_starting_);
  is_starting_ = true;
  const journal::Checkpoint first{.salt = core_.runtime.random.Split("journal").NextU64(), .manifest = {}};
  // A crash must keep a prefix of the batches: all of the write-ahead log before any of the journal.
  Status status = core_.wal.Sync(Lane::kCommit);
  if (status.ok()) {
    core_.runtime.offload.Run(Lane::kCommit, [&] {
      status = core_.runtime.disk.WriteFileDurably(journal::CheckpointPath(core_.options.folder),
                                                   journal::EncodeCheckpoint(first));
    });
  }
  ORRERY_RETURN_IF_ERROR(core_.WriteStatus(status, "starting the journal"));
  Activate({.salt = first.salt});
  is_starting_ = false;
  ORRERY_PROBE(core_.runtime.probes, "storage.journal.started");
  StartKeeper();
  Bytes format;
  Encoder(format).Fixed64(kJournaledStorageFormat);
  WriteBatch mark;
  mark.Put(ColumnFamily::kMeta, kFormatKey, format);
  return core_.ApplyDurably(mark);
}

uint64_t RocksJournal::storage_format() const {
  return kJournaledStorageFormat;
}

/// The body of a kPatchedBatch; empty if no value can be left out.
Bytes RocksJournal::Patched(const WriteBatch& batch) const {
  Bytes body;
  if (batch.excerpts().empty()) return body;
  const ByteView whole = batch.Encoded();
  const journal::Position durable = writer_->durable_end();
  Encoder out(body);
  size_t done = 0;
  for (const WriteBatch::Excerpt& excerpt : batch.excerpts()) {
    const std::optional<journal::Extent> entry = held_.Find({excerpt.region, excerpt.index});
    if (!entry || entry->at >= durable) continue;
    ORRERY_ASSERT(excerpt.before_end <= entry->bytes);
    if (body.empty()) out.Fixed32(Crc32c(whole));
    const journal::Position at = entry->at + (entry->bytes - excerpt.before_end);
    out.LengthPrefixed(whole.substr(done, excerpt.at - done));
    out.Varint(at.generation).Varint(at.offset).Varint(excerpt.bytes);
    done = excerpt.at + excerpt.bytes;
  }
  if (!body.empty()) out.LengthPrefixed(whole.substr(done)).Varint(0).Varint(0).Varint(0);
  return body;
}

rocksdb::Status RocksJournal::Apply(const WriteBatch& batch) {
  const JournalLimits limits(core_.options);
  const uint64_t weight = writer_->weight();
  if (weight >= limits.due) grown_.NotifyOne();
  if (weight >= limits.full) {
    ORRERY_PROBE(core_.runtime.probes, "storage.journal.full");
    return rocksdb::Status::Incomplete();
  }
  const bool defers = may_defer_ && deferred_.bytes() < limits.deferred_bytes &&
                      batch.size_bytes() <= batch.count() * kDeferringRowBytesMax;
  // Legal: any row may enter RocksDB at once.
  sorted_.Sort(batch, held_, defers && !core_.runtime.probes.Buggify("storage.journal.not_deferred", 0.2));
  const Bytes patched = sorted_.has_log_rows() ? Bytes() : Patched(batch);
  const std::lock_guard lock(applying_);
  if (rocksdb::Status written = core_.Write(sorted_.for_tables(), RocksCore::WalUse::kBypass); !written.ok()) {
    return written;
  }
  if (!patched.empty()) ORRERY_PROBE(core_.runtime.probes, "storage.journal.value_referred_to");
  const journal::Position at = patched.empty() ? writer_->Append(RecordKind::kBatch, batch.Encoded(), batch.count())
                                               : writer_->Append(RecordKind::kPatchedBatch, patched, batch.count());
  if (sorted_.has_log_rows()) ++appends_;
  sorted_.Track(at, held_, deferred_);
  return rocksdb::Status::OK();
}

const Bytes* RocksJournal::FindDeferred(ColumnFamily family, ByteView key) const {
  const std::optional<journal::DeferredRow> row = journal::DeferredRow::Of(family, key);
  return row ? deferred_.Find(*row) : nullptr;
}

Status RocksJournal::Reveal(const KeyRange& range) {
  WriteBatch rows;
  deferred_.CopyTo(range, rows);
  if (rows.empty()) return Status::Ok();
  rocksdb::Status written;
  core_.Inline([&] { written = core_.Write(rows, RocksCore::WalUse::kBypass); });
  if (written.IsIncomplete()) return FromRocks(written);
  ORRERY_RETURN_IF_ERROR(core_.WriteStatus(FromRocks(written), "write"));
  ORRERY_PROBE(core_.runtime.probes, "storage.journal.revealed");
  core_.present.reset();
  deferred_.Erase(rows);
  return Status::Ok();
}

void RocksJournal::NoteRound() {
  if (!is_active_) return;
  std::shift_right(rounds_.begin(), rounds_.end(), 1);
  rounds_.front() = {.end = writer_->end(), .appends = appends_};
}

bool RocksJournal::HoldsAgedEntries(RegionId region) const {
  const std::optional<HeldRows::Row> first = held_.From({region, LogIndex(1)});
  if (!first || first->name.region != region) return false;
  return first->extent.at < rounds_[kAgingRounds - 1].end ||
         first->extent.at.generation < writer_->StartWithin(JournalLimits(core_.options).young).generation;
}

void RocksJournal::NoteIngested(const PendingImport& import) {
  for (const PendingImport::File& file : import.files) {
    if (!file.has_rows) continue;
    Bytes body;
    Encoder(body).Fixed8(static_cast<uint8_t>(file.range.family)).LengthPrefixed(file.first_key);
    Encoder(body).LengthPrefixed(file.last_key);
    writer_->Append(RecordKind::kIngested, body, 1);
  }
}

Status RocksJournal::Sync(Lane lane) {
  Status status;
  core_.runtime.offload.Run(lane, [&] { status = writer_->Sync(); });
  core_.synced.journal_sequence = writer_->durable_sequence();
  return core_.WriteStatus(status, "sync");
}

/// From any thread. Blocks.
Status RocksJournal::ReadHeld(const HeldRows::Row& row, journal::SegmentFiles& files, Bytes& value) const {
  value.clear();
  ORRERY_RETURN_IF_ERROR(writer_->Read(row.extent, files, value));
  const Status verified = row.name.Verify(value);
  return verified.ok() ? verified : verified.Wrap(journal::SegmentPath(core_.options.folder, row.extent.at.generation));
}

Result<std::vector<Bytes>> RocksJournal::ReadHeldEntries(RegionId region, LogIndex begin, LogIndex end,
                                                         size_t bytes_max) {
  if (!held_.Find({region, begin})) return std::vector<Bytes>();
  const MutexLock lock(reading_);
  std::vector<HeldRows::Row> rows;
  size_t bytes = 0;
  for (LogRow row{region, begin}; row.index < end && bytes < bytes_max; row = row.Next()) {
    const std::optional<journal::Extent> extent = held_.Find(row);
    if (!extent) break;
    rows.push_back({row, *extent});
    bytes += extent->bytes;
  }
  std::vector<Bytes> values(rows.size());
  if (rows.empty()) return values;
  // Legal: a read may take any time, and a whole checkpoint may run meanwhile.
  if (core_.runtime.probes.Buggify("storage.journal.slow_read", 0.01)) core_.runtime.scheduler.SleepFor(kSlowRead);
  Status read;
  core_.runtime.offload.Run(Lane::kRead, [&] {
    journal::SegmentFiles files(core_.runtime.disk, core_.options.folder);
    for (size_t i = 0; i < rows.size() && read.ok(); ++i) read = ReadHeld(rows[i], files, values[i]);
  });
  ORRERY_RETURN_IF_ERROR(core_.ReadStatus(read));
  return values;
}

Status RocksJournal::ScanNow(const KeyRange& range, FunctionRef<bool(ByteView, ByteView)> visit) {
  if (range.family != ColumnFamily::kRaft) return RocksScanNow(core_, nullptr, range, visit);
  journal::SegmentFiles files(core_.runtime.disk, core_.options.folder);
  std::optional<HeldRows::Row> next = held_.From(LogRow::AtOrBefore(range.begin));
  Status read;
  bool goes_on = true;
  Bytes key;
  Bytes value;
  // Visits the held rows up to `last`; an empty one stands for the end.
  const auto visit_held = [&](ByteView last) {
    for (; goes_on && next; next = held_.From(next->name.Next())) {
      Bytes candidate = next->name.Key();
      if ((!last.empty() && candidate > last) || (!range.end.empty() && candidate >= range.end)) return;
      if (candidate < range.begin) continue;
      ORRERY_PROBE(core_.runtime.probes, "storage.journal.row_read");
      key = std::move(candidate);
      read = ReadHeld(*next, files, value);
      goes_on = read.ok() && visit(key, value);
    }
  };
  ORRERY_RETURN_IF_ERROR(RocksScanNow(core_, nullptr, range, [&](ByteView stored_key, ByteView stored_value) {
    visit_held(stored_key);
    return goes_on = goes_on && (key == stored_key || visit(stored_key, stored_value));
  }));
  visit_held({});
  return core_.ReadStatus(read);
}

/// `batch` is asked again before each attempt.
Status RocksJournal::WriteUnjournaled(FunctionRef<const WriteBatch&()> batch) {
  while (true) {
    rocksdb::Status written;
    const WriteBatch& rows = batch();
    core_.Inline([&] { written = core_.Write(rows, RocksCore::WalUse::kBypass); });
    core_.present.reset();
    if (!written.IsIncomplete()) return FromRocks(written);
    ORRERY_RETURN_IF_ERROR(core_.CheckJobs("journal"));
    core_.runtime.scheduler.SleepFor(kJournalRetryPause);
  }
}

/// Moves the log rows that older segments still hold into RocksDB.
Status RocksJournal::Spill(uint64_t before_generation) {
  for (std::optional<LogRow> from = LogRow(); from;) {
    std::vector<HeldRows::Row> rows;
    std::optional<HeldRows::Row> next = held_.From(*from);
    for (uint64_t seen = 0, bytes = 0; next && !kSpillStepRows.ReachedBy(seen) && bytes < kSpillStepBytes; ++seen) {
      if (next->extent.at.generation < before_generation) bytes += rows.emplace_back(*next).extent.bytes;
      next = held_.From(next->name.Next());
    }
    from = next ? std::optional(next->name) : std::nullopt;
    if (rows.empty()) {
      core_.runtime.scheduler.Yield();
      continue;
    }
    std::vector<Bytes> values(rows.size());
    Status read;
    core_.runtime.offload.Run(Lane::kBackground, [&] {
      journal::SegmentFiles files(core_.runtime.disk, core_.options.folder);
      for (size_t i = 0; i < rows.size() && read.ok(); ++i) read = ReadHeld(rows[i], files, values[i]);
    });
    ORRERY_RETURN_IF_ERROR(read);
    const auto is_unchanged = [this](const HeldRows::Row& row) { return held_.Find(row.name) == row.extent; };
    WriteBatch batch;
    const auto unchanged_rows = [&]() -> const WriteBatch& {
      batch.Clear();
      for (size_t i = 0; i < rows.size(); ++i) {
        if (is_unchanged(rows[i])) batch.Put(ColumnFamily::kRaft, rows[i].name.Key(), values[i]);
      }
      return batch;
    };
    ORRERY_RETURN_IF_ERROR(WriteUnjournaled(unchanged_rows));
    ORRERY_PROBE(core_.runtime.probes, "storage.journal.spilled");
    spilled_rows_ += batch.count();
    for (const auto& row : rows) {
      if (is_unchanged(row)) held_.Erase(row.name);
    }
  }
  return Status::Ok();
}

/// Moves all rows that are deferred now into RocksDB, with these values or later ones.
Status RocksJournal::RevealAll() {
  const std::vector<RegionId> regions = deferred_.Regions();
  for (size_t done = 0; done < regions.size(); core_.runtime.scheduler.Yield()) {
    WriteBatch batch;
    size_t next = done;
    const auto present_rows = [&]() -> const WriteBatch& {
      batch.Clear();
      for (next = done; next < regions.size() && !kSpillStepRows.ReachedBy(batch.count()); ++next) {
        deferred_.CopyTo(regions[next], batch);
      }
      return batch;
    };
    ORRERY_RETURN_IF_ERROR(WriteUnjournaled(present_rows));
    ORRERY_PROBE(core_.runtime.probes, "storage.journal.revealed_by_checkpoint");
    deferred_.Erase(batch);
    done = next;
  }
  return Status::Ok();
}

Status RocksJournal::MakeCheckpoint(FunctionRef<journal::Writer::Start()> choose_start, size_t spares_max) {
  const MutexLock lock(checkpointing_);
  const journal::Writer::Start start = choose_start();
  ORRERY_RETURN_IF_ERROR(core_.WriteStatus(Spill(start.generation), "journal"));
  // After the spill, so that no batch from here on refers to an entry before the start.
  const uint64_t flushed = writer_->CutGroup();
  // After the cut, since a recovery replays nothing from before it.
  ORRERY_RETURN_IF_ERROR(core_.WriteStatus(RevealAll(), "journal"));
  ORRERY_RETURN_IF_ERROR(core_.FlushFamilies());
  // A read that began before the spill may still use the segments that become free.
  reading_.Lock();
  reading_.Unlock();
  const SyncedSizes::File manifest = core_.manifest_guard.synced();
  const journal::Checkpoint checkpoint{salt_, start.generation, start.sequence, flushed, manifest};
  Status status;
  core_.runtime.offload.Run(Lane::kBackground, [&] {
    if (writer_->durable_sequence() + 1 < flushed) status = writer_->Sync();
    if (status.ok()) {
      status = core_.runtime.disk.WriteFileDurably(journal::CheckpointPath(core_.options.folder),
                                                   journal::EncodeCheckpoint(checkpoint));
    }
    if (status.ok()) status = writer_->Release(start.generation, spares_max);
  });
  ORRERY_PROBE(core_.runtime.probes, "storage.journal.checkpoint");
  if (writer_->counts().recycled > 0) ORRERY_PROBE(core_.runtime.probes, "storage.journal.recycled");
  return core_.WriteStatus(status, "journal");
}

Status RocksJournal::Empty(bool is_routine) {
  const uint64_t segments = writer_->counts().segments;
  const uint64_t needed = segments - std::exchange(segments_at_empty_, segments);
  const auto choose_start = [&] {
    const Round& spared = rounds_.back();
    if (!is_routine || !kSparedRowsMin.ReachedBy(std::min<uint64_t>(held_.size(), appends_ - spared.appends))) {
      return writer_->CutTo(0);
    }
    ORRERY_PROBE(core_.runtime.probes, "storage.journal.recent_entries_spared");
    return writer_->StartOf(spared.end.generation);
  };
  // A call that frees everything begins a segment itself.
  return MakeCheckpoint(choose_start, is_routine && needed > 1 ? needed : 0);
}

Status RocksJournal::EndReplay() {
  return MakeCheckpoint([&] { return writer_->CutTo(JournalLimits(core_.options).kept); }, SIZE_MAX);
}

void RocksJournal::StartKeeper() {
  keeper_ = core_.runtime.domain.Spawn("engine: journal", [this] { Keep(); });
}

void RocksJournal::Keep() {
  const JournalLimits limits(core_.options);
  for (Status status; status.ok();) {
    if (writer_->weight() >= limits.due) {
      status = EndReplay();
      continue;
    }
    const uint64_t durable = writer_->durable_sequence();
    const bool had_unwritten = writer_->has_unwritten();
    if (grown_.WaitUntil(Deadline::After(core_.runtime.clock.Now(), kKeeperPause))) continue;
    if (had_unwritten && writer_->durable_sequence() == durable) status = Sync(Lane::kBackground);
  }
}

void RocksJournal::AddFigures(std::vector<EngineFigure>& figures) const {
  const journal::WriterCounts counts = writer_->counts();
  figures.insert(figures.end(), {{.name = "journal_bytes", .value = writer_->weight()},
                                 {.name = "journal_log_rows", .value = held_.size()},
                                 {.name = "journal_spilled_rows", .value = spilled_rows_},
                                 {.name = "journal_syncs", .value = counts.groups},
                                 {.name = "journal_written_bytes", .value = counts.bytes}});
}

}  // namespace orrery
