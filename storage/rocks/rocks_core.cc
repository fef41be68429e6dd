#include "storage/rocks/rocks_core.h"

#include <rocksdb/write_batch.h>

#include <algorithm>
#include <set>

#include "runtime/base/probe.h"
#include "runtime/fiber/domain.h"
#include "runtime/fiber/long_work.h"
#include "runtime/no_wait_reads.h"
#include "runtime/process.h"
#include "storage/key_codec.h"
#include "storage/rocks/rocks_options.h"

namespace orrery {
namespace {

constexpr Duration kRetryPause = milliseconds(1);
constexpr Duration kWatchPause = milliseconds(250);
constexpr uint32_t kDeletePortion = 1000;
/// A system call and a block's bookkeeping.
constexpr size_t kBlockWorkUnits = 4;
/// What one read on the loop may take from the page cache. Longer ones are worth another thread.
constexpr size_t kInlineReadBytesMax = size_t{64} << 10;

StatusCode CodeOf(const rocksdb::Status& status) {
  if (status.IsNoSpace()) return StatusCode::kNoSpace;
  if (status.IsIncomplete() || status.IsBusy() || status.IsTryAgain()) return StatusCode::kBusy;
  if (status.IsCorruption()) return StatusCode::kCorruption;
  if (status.IsNotFound()) return StatusCode::kNotFound;
  return StatusCode::kIoError;
}

/// RocksDB's batch must own its bytes, so it borrows those of `batch`, which are mutable, instead of copying them. A
/// `mark` rides in the log only, and counts as no change. Views into `batch` die.
rocksdb::Status WriteInPlace(rocksdb::DB& db, const rocksdb::WriteOptions& options, const WriteBatch& batch,
                             const Bytes& mark) {
  constexpr size_t kSequenceBytes = 8;
  auto& encoded = const_cast<Bytes&>(batch.Encoded());
  const size_t size = encoded.size();
  rocksdb::WriteBatch rocks(std::move(encoded));
  if (!mark.empty()) rocks.PutLogData(mark).PermitUncheckedError();
  rocksdb::Status written = db.Write(options, &rocks);
  encoded = std::move(const_cast<Bytes&>(rocks.Data()));
  encoded.resize(size);
  std::fill_n(encoded.begin(), kSequenceBytes, '\0');
  return written;
}

bool PutsInto(const WriteBatch& batch, const KeyRange& range) {
  bool puts = false;
  batch.ForEach([&](const WriteBatch::Change& change) {
    puts |= change.kind == WriteBatch::Kind::kPut && change.family == range.family && range.begin <= change.key &&
            change.key < range.end;
  });
  return puts;
}

}  // namespace

Status FromRocks(const rocksdb::Status& status) {
  if (status.ok()) return Status::Ok();
  return Status(CodeOf(status), "engine: " + status.ToString());
}

RocksCore::~RocksCore() {
  pacer.Stop();
  drops.Stop();
  journal.StopKeeper();
  maintenance.Reset();
  watch.Reset();
  compaction_pause.Reset();
  synced_writer.Reset();
  imports.Stop();
  ORRERY_ASSERT(open_snapshots == 0);
  ORRERY_ASSERT(open_iterators == 0);
  ORRERY_ASSERT(imports.is_idle());
  if (db == nullptr) return;
  present.reset();
  Inline([&] {
    for (rocksdb::ColumnFamilyHandle* const handle : handles) {
      if (handle != nullptr) db->DestroyColumnFamilyHandle(handle).PermitUncheckedError();
    }
    db->Close().PermitUncheckedError();  // Everything promised is synced; a failing close loses nothing.
    db.reset();
    imports.RemoveRest();
    block_cache.reset();
    env.reset();
    paced_env.reset();
    guarded_env.reset();
    journal_env.reset();
    log_env.reset();
    manifest_env.reset();
  });
}

bool RocksCore::TryInline(FunctionRef<void()> read, bool only_block_cache) {
  NoWaitReads reads(only_block_cache ? 0 : kInlineReadBytesMax);
  Scheduler::CallOnMainStack([&] {
    const RocksScope scope(runtime.rocks, &reads);
    read();
  });
  if (reads.served() > 0) {
    ORRERY_PROBE(runtime.probes, "storage.engine.page_cache_read");
    page_cache_reads += reads.served();
    CountWork(kBlockWorkUnits * reads.served() + WorkOfBytes(reads.bytes()));
  }
  return !reads.was_refused();
}

void RocksCore::InReadJob(FunctionRef<void()> read) {
  ++read_jobs.begun;
  // The fiber may be cancelled when the job has ended.
  const std::unique_ptr<uint64_t, void (*)(uint64_t*)> at_end(&read_jobs.ended, [](uint64_t* ended) { ++*ended; });
  InJob(Lane::kRead, read);
}

Status RocksCore::NoteIfDamaged(Status status) const {
  if (status.code() == StatusCode::kCorruption && on_damage) on_damage(status);
  return status;
}

Status RocksCore::ReadStatus(const rocksdb::Status& status) {
  if (status.ok()) return Status::Ok();
  ORRERY_ASSERT_THAT(!status.IsInvalidArgument(), status.ToString());
  return ReadStatus(FromRocks(status));
}

Status RocksCore::ReadStatus(const Status& status) {
  if (status.ok()) return status;
  const Status mapped = NoteIfDamaged(status);
  if (mapped.code() == StatusCode::kCorruption) {
    ORRERY_PROBE(runtime.probes, "storage.engine.read_corruption");
    return mapped;
  }
  ORRERY_PROBE(runtime.probes, "storage.engine.read_error");
  runtime.process.Exit(mapped);
  return mapped;
}

Status RocksCore::WriteStatus(const Status& status, const char* what) {
  if (status.ok()) return status;
  ORRERY_PROBE(runtime.probes, "storage.engine.write_error");
  const Status told = NoteIfDamaged(status.Wrap(what));
  runtime.process.Exit(told);
  return told;
}

Status RocksCore::ExpandRanges(const WriteBatch& batch, WriteBatch* expanded, std::vector<KeyRange>* dropped) {
  rocksdb::Status status;
  std::set<std::pair<ColumnFamily, Bytes>> put;  // By this batch: not in the database yet.
  batch.ForEach([&](const WriteBatch::Change& change) {
    if (change.kind == WriteBatch::Kind::kPut) {
      expanded->Put(change.family, change.key, change.value);
      put.emplace(change.family, change.key);
      return;
    }
    if (change.kind == WriteBatch::Kind::kDelete) return expanded->Delete(change.family, change.key);
    ORRERY_ASSERT(log->AllowsRangeDeletion(change.family));
    if (change.key >= change.value) return;
    KeyRange range{.family = change.family, .begin = Bytes(change.key), .end = Bytes(change.value)};
    if (IsReplicated(range.family) && !PutsInto(batch, range)) return dropped->push_back(std::move(range));
    rocksdb::ReadOptions read = WalkOptions();
    const rocksdb::Slice upper = ToSlice(change.value);
    read.iterate_upper_bound = &upper;
    const std::unique_ptr<rocksdb::Iterator> rows(db->NewIterator(read, Handle(change.family)));
    for (rows->Seek(ToSlice(change.key)); rows->Valid(); rows->Next())
      expanded->Delete(change.family, ToView(rows->key()));
    if (!rows->status().ok()) status = rows->status();
    for (auto it = put.lower_bound({change.family, Bytes(change.key)});
         it != put.end() && it->first == change.family && it->second < change.value; ++it) {
      expanded->Delete(change.family, it->second);
    }
  });
  return FromRocks(status);
}

Status RocksCore::DeleteKeys(const KeyRange& range) {
  for (Status revealed = journal.Reveal(range); !revealed.ok(); revealed = journal.Reveal(range)) {
    if (revealed.code() != StatusCode::kBusy) return revealed;
    runtime.scheduler.SleepFor(kRetryPause);
  }
  for (Bytes next = range.begin;;) {
    WriteBatch batch;
    rocksdb::Status status;
    InJob(Lane::kBackground, [&] {
      rocksdb::ReadOptions read = WalkOptions();
      const rocksdb::Slice upper = ToSlice(range.end);
      if (!range.end.empty()) read.iterate_upper_bound = &upper;
      read.fill_cache = false;
      const std::unique_ptr<rocksdb::Iterator> rows(db->NewIterator(read, Handle(range.family)));
      for (rows->Seek(ToSlice(next)); rows->Valid() && batch.count() < kDeletePortion; rows->Next()) {
        batch.Delete(range.family, ToView(rows->key()));
        next = ToView(rows->key());
      }
      status = rows->status();
    });
    ORRERY_RETURN_IF_ERROR(WriteStatus(FromRocks(status), "delete range"));
    if (batch.empty()) return Status::Ok();
    ORRERY_RETURN_IF_ERROR(ApplyPatiently(batch));
  }
}

Status RocksCore::Apply(const WriteBatch& batch, std::vector<KeyRange> dropped) {
  if (batch.empty() && dropped.empty()) return Status::Ok();
  if (drops.Blocks(batch)) return {StatusCode::kBusy, "engine: the batch writes to a range that is being dropped"};
  rocksdb::Status written;
  WriteBatch expanded;
  const WriteBatch* applied = &batch;
  Bytes drop_key;
  if (batch.has_ranges() || !dropped.empty()) {
    Status status;
    batch.ForEach([&](const WriteBatch::Change& change) {
      if (change.kind != WriteBatch::Kind::kDeleteRange || !status.ok()) return;
      status = journal.Reveal({.family = change.family, .begin = Bytes(change.key), .end = Bytes(change.value)});
    });
    ORRERY_RETURN_IF_ERROR(status);
    Inline([&] { status = ExpandRanges(batch, &expanded, &dropped); });
    ORRERY_RETURN_IF_ERROR(WriteStatus(status, "delete range"));
    if (!dropped.empty()) drop_key = drops.PutRecord(dropped, expanded);
    if (expanded.empty()) return Status::Ok();
    applied = &expanded;
  }
  observed.Show(*applied, boot);
  if (!observed.unsaved_summary().empty()) {
    if (applied != &expanded) expanded = batch;
    expanded.Put(ColumnFamily::kMeta, kSummaryKey, observed.unsaved_summary());
    applied = &expanded;
  }
  const uint64_t rows_before = written_rows;
  // Legal: write buffers may be full at any time.
  if (runtime.probes.Buggify("storage.engine.buffers_full", 0.01) || journal.is_starting()) {
    written = rocksdb::Status::Incomplete();
  } else {
    Inline([&] { written = log->Apply(*applied); });
  }
  if (written.IsIncomplete()) {
    ORRERY_PROBE(runtime.probes, "storage.engine.write_stall");
    return FromRocks(written);
  }
  observed.NoteSaved();
  if (written_rows != rows_before) present.reset();
  ORRERY_RETURN_IF_ERROR(WriteStatus(FromRocks(written), "write"));
  if (dropped.empty()) return Status::Ok();
  drops.Begin(std::move(drop_key), std::move(dropped));
  return Status::Ok();
}

Status RocksCore::ApplyPatiently(const WriteBatch& batch, const std::vector<KeyRange>& dropped) {
  for (;;) {
    Status applied = Apply(batch, dropped);
    if (applied.code() != StatusCode::kBusy) return applied;
    runtime.scheduler.SleepFor(kRetryPause);
  }
}

rocksdb::Status RocksCore::Write(const WriteBatch& batch, WalUse wal_use) {
  ORRERY_ASSERT((wal_use == WalUse::kThrough) == (log == &wal));
  if (batch.empty()) return rocksdb::Status::OK();
  if (rocksdb::Status ready = wal.PrepareWrite(wal_use == WalUse::kThrough); !ready.ok()) return ready;
  rocksdb::WriteOptions write;
  write.no_slowdown = true;  // Else a full buffer would put the loop to sleep.
  write.disableWAL = wal_use == WalUse::kBypass;
  rocksdb::Status written = WriteInPlace(*db, write, batch, write.disableWAL ? Bytes() : marker.Next());
  ORRERY_ASSERT_THAT(!written.IsInvalidArgument(), written.ToString());
  if (!written.ok()) return written;
  written_rows += batch.count();
  caches.OnApplied(batch);
  return written;
}

Status RocksCore::Sync(Lane lane) {
  while (journal.is_starting()) runtime.scheduler.SleepFor(kRetryPause);
  return log->Sync(lane);
}

Status RocksCore::SaveSyncedSizes() {
  synced.manifest = manifest_guard.synced();
  const SyncedSizes sizes = synced;
  Status status;
  runtime.offload.Run(Lane::kBackground, [&] { status = WriteSyncedSizes(runtime.disk, options.folder, sizes); });
  return status.code() == StatusCode::kNoSpace ? Status::Ok() : status;
}

Status RocksCore::ApplyDurably(const WriteBatch& batch) {
  ORRERY_RETURN_IF_ERROR(ApplyPatiently(batch));
  return Sync(Lane::kBackground);
}

Status RocksCore::FlushFamily(ColumnFamily family) {
  const WritePacer::Hurry hurry(pacer);
  rocksdb::Status status;
  for (;;) {
    InJob(Lane::kBackground, [&] {
      rocksdb::FlushOptions flush;
      flush.wait = false;  // The job must not sleep: in the simulator nobody else would run meanwhile.
      flush.allow_write_stall = true;
      status = db->Flush(flush, Handle(family));
    });
    if (!status.IsTryAgain()) break;
    // Writes are stalled until background jobs have caught up.
    ORRERY_PROBE(runtime.probes, "storage.engine.flush_stalled");
    ORRERY_RETURN_IF_ERROR(CheckJobs("flush"));
    runtime.scheduler.SleepFor(kRetryPause);
  }
  ORRERY_RETURN_IF_ERROR(WriteStatus(FromRocks(status), "flush"));
  for (;;) {
    uint64_t waiting = 0;
    Inline([&] {
      ORRERY_ASSERT(db->GetIntProperty(Handle(family), rocksdb::DB::Properties::kNumImmutableMemTable, &waiting));
    });
    ORRERY_RETURN_IF_ERROR(CheckJobs("flush"));
    if (waiting == 0) return Status::Ok();
    runtime.scheduler.SleepFor(kRetryPause);
  }
}

Status RocksCore::FlushFamilies() {
  for (int family = 0; family < kColumnFamilyCount; ++family) {
    ORRERY_RETURN_IF_ERROR(FlushFamily(static_cast<ColumnFamily>(family)));
  }
  return Status::Ok();
}

Status RocksCore::CheckJobs(const char* what) {
  uint64_t errors = 0;
  // Of all families: RocksDB counts them with the default one.
  Inline([&] { ORRERY_ASSERT(db->GetIntProperty(rocksdb::DB::Properties::kBackgroundErrors, &errors)); });
  const rocksdb::Status why = job_errors->First();
  if (errors == 0 || (errors <= compaction_guard->stops() && why.ok())) return Status::Ok();
  return WriteStatus(why.ok() ? Status(StatusCode::kIoError, "engine: a background job failed") : FromRocks(why), what);
}

void RocksCore::StartWatch() {
  StartMaintenance();
  pacer.Start([this] { return MeasureLoad(); });
  watch = runtime.domain.Spawn("engine: watch", [this] {
    uint64_t stops = 0;
    SyncedSizes written;
    while (CheckJobs("watch").ok()) {
      const uint64_t stops_before = std::exchange(stops, compaction_guard->stops());
      if (stops > stops_before && !compaction_pause.running()) {
        compaction_pause = runtime.domain.Spawn("engine: compaction pause", [this] { PauseCompactions(); });
      }
      synced.manifest = manifest_guard.synced();
      if (written != synced && !synced_writer.running()) {
        written = synced;
        synced_writer = runtime.domain.Spawn("engine: synced sizes",
                                             [this] { WriteStatus(SaveSyncedSizes(), "synced sizes").IgnoreError(); });
      }
      if (blob_files->written() > 0) ORRERY_PROBE(runtime.probes, "storage.blob_file.written");
      if (blob_files->collected() > 0) ORRERY_PROBE(runtime.probes, "storage.blob_file.collected");
      YieldCache();
      runtime.scheduler.SleepFor(kWatchPause);
    }
    ORRERY_PROBE(runtime.probes, "storage.engine.watch_saw_failed_job");
  });
}

}  // namespace orrery
