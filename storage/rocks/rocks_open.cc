#include <rocksdb/sst_file_reader.h>
#include <rocksdb/write_batch.h>

#include <algorithm>
#include <vector>

#include "runtime/base/probe.h"
#include "runtime/disk.h"
#include "runtime/log.h"
#include "storage/engine_wrapper.h"
#include "storage/key_codec.h"
#include "storage/rocks/blob_files.h"
#include "storage/rocks/import_env.h"
#include "storage/rocks/manifest.h"
#include "storage/rocks/rocks_engine.h"
#include "storage/rocks/rocks_engine_impl.h"
#include "storage/rocks/rocks_import.h"
#include "storage/rocks/rocks_options.h"
#include "storage/rocks/table_summary.h"
#include "storage/rocks/tree_memtable.h"
#include "storage/wal/wal_check.h"
#include "storage/wal/wal_order_env.h"

namespace orrery {
namespace {

/// Says that the folder once held a complete engine. Without it a lost CURRENT file would look like a fresh disk, and
/// RocksDB would make an empty database of a store that has promised things.
std::string CreatedMark(const EngineOptions& options) {
  return options.folder + ".created";
}

/// Also syncs the names that a killed process has left in it and above it: what this open adds must not outlast them.
Status MakeFolder(Disk& disk, const std::string& folder) {
  std::string parent = ".";
  for (size_t slash = 0; slash != std::string::npos;) {
    slash = folder.find('/', slash + 1);
    const std::string path = folder.substr(0, slash);
    ORRERY_RETURN_IF_ERROR(disk.SyncDirectory(parent));
    ORRERY_ASSIGN_OR_RETURN(const bool exists, disk.Exists(path));
    ORRERY_RETURN_IF_ERROR(disk.MakeDirectory(path));
    if (!exists) ORRERY_RETURN_IF_ERROR(disk.SyncDirectory(parent));
    parent = path;
  }
  return disk.SyncDirectory(folder);
}

/// Everything before RocksDB is entered. Blocking.
Status Prepare(RocksCore& core, bool* created, WalCheckReport* report) {
  Disk& disk = core.runtime.disk;
  ORRERY_ASSIGN_OR_RETURN(*created, disk.Exists(CreatedMark(core.options)));
  ORRERY_RETURN_IF_ERROR(MakeFolder(disk, core.options.folder));
  ORRERY_RETURN_IF_ERROR(CheckWalFolder(disk, core.options.folder, report));
  if (!*created || report->files > 0) return CheckSyncedSizes(disk, core.options.folder);
  // An engine that was ever complete has a log at any time: what stood in this one nobody vouches for.
  return Status(StatusCode::kCorruption, core.options.folder + "/*.log: the write-ahead log is missing");
}

Status OpenStatus(const rocksdb::Status& status, const std::string& folder) {
  if (status.ok()) return Status::Ok();
  std::string message = "engine folder " + folder + ": " + status.ToString();
  // RocksDB asks for a missing 7.sst a second time under the name that files had long ago.
  for (size_t at = 0; (at = message.find(".ldb", at)) != std::string::npos;) message.replace(at, 4, ".sst");
  // RocksDB's words for a CURRENT that exists and could not be opened, twice or once. That is no damage.
  for (const char* words : {"incompatible with filesystem", "Direct I/O is not supported"}) {
    if (message.find(words) != std::string::npos) return {StatusCode::kIoError, message};
  }
  // A file that the manifest names and the folder lacks, or a lost CURRENT.
  const bool missing = status.IsNotFound() || status.IsPathNotFound() || status.IsInvalidArgument();
  return Status(missing ? StatusCode::kCorruption : FromRocks(status).code(), message);
}

/// Of some damage to a table RocksDB says only that it was reading the manifest. Adds the first table that cannot be
/// opened by itself, if there is one. Inside RocksDB.
rocksdb::Status WithDamagedTable(const rocksdb::Status& status, const rocksdb::Options& options,
                                 const std::string& path) {
  std::vector<std::string> names;
  const bool unnamed = status.IsCorruption() && status.ToString().find(".sst") == std::string::npos;
  if (!unnamed || !options.env->GetChildren(path, &names).ok()) return status;
  std::sort(names.begin(), names.end());
  for (const std::string& name : names) {
    if (!name.ends_with(".sst") || !rocksdb::SstFileReader(options).Open(path + "/" + name).IsCorruption()) continue;
    return rocksdb::Status::Corruption("the table " + name + " cannot be opened", status.ToString());
  }
  return status;
}

/// Opens with our families. Inside RocksDB.
Status OpenDb(RocksCore& core, bool created) {
  core.manifest_env = core.manifest_guard.Wrap(core.runtime.rocks.env());
  core.log_env = NewWalOrderEnv(core.manifest_env.get());
  core.journal_env = core.journal.Wrap(core.log_env.get());
  core.guarded_env = core.compaction_guard->Wrap(core.journal_env.get());
  const std::string path = core.runtime.rocks.PathOf(core.options.folder);
  core.paced_env = core.pacer.Wrap(core.guarded_env.get(), path);
  core.env = NewImportEnv(core.paced_env.get());
  rocksdb::DBOptions options = MakeDbOptions(core.options, core.env.get(), core.runtime.rocks.logger());
  options.create_if_missing = !created;
  options.create_missing_column_families = true;
  options.listeners.push_back(core.compaction_guard);
  options.listeners.push_back(core.job_errors);
  options.listeners.push_back(core.blob_files);
  options.listeners.push_back(core.sync_barrier);
  options.listeners.push_back(core.indexes);
  const auto cache = MakeBlockCache(core.options);
  core.block_cache = cache;
  std::vector<rocksdb::ColumnFamilyDescriptor> families;
  for (int i = 0; i < kColumnFamilyCount; ++i) {
    const auto family = static_cast<ColumnFamily>(i);
    families.emplace_back(std::string(ColumnFamilyName(family)), MakeFamilyOptions(core.options, family, cache));
    families.back().options.table_factory = core.indexes->Wrap(families.back().options.table_factory);
    families.back().options.memtable_factory = NewTreeMemTableFactory();
    families.back().options.compaction_filter_factory = core.purge_filters;
    families.back().options.periodic_compaction_seconds = 0;  // With a filter, RocksDB would rewrite all every month.
    if (HasLargeValues(family) || family == ColumnFamily::kWrite) {
      families.back().options.table_properties_collector_factories.push_back(NewTableSummaries(family));
    }
  }
  std::vector<rocksdb::ColumnFamilyHandle*> handles;
  rocksdb::DB* db = nullptr;
  const rocksdb::Status status = rocksdb::DB::Open(options, path, families, &handles, &db);
  core.db.reset(db);
  core.indexes->OnEngineOpen();
  if (!status.ok()) {
    return OpenStatus(WithDamagedTable(status, {options, families.front().options}, path), core.options.folder);
  }
  for (size_t i = 0; i < handles.size(); ++i) core.handles[i] = handles[i];
  for (size_t i = 0; i < handles.size(); ++i) {
    // Batches name families by number (write_batch.h).
    if (handles[i]->GetID() == i) continue;
    return Status(StatusCode::kCorruption, "engine folder " + core.options.folder + ": column family " +
                                               handles[i]->GetName() + " has number " +
                                               std::to_string(handles[i]->GetID()));
  }
  return OpenStatus(CheckBlobFiles(*core.db, handles), core.options.folder);
}

/// A small number in kMeta; 0 if missing. Inside RocksDB.
Result<uint64_t> ReadNumber(RocksCore& core, ByteView key) {
  std::string value;
  const rocksdb::Status status =
      core.db->Get(rocksdb::ReadOptions(), core.Handle(ColumnFamily::kMeta), ToSlice(key), &value);
  if (status.IsNotFound()) return uint64_t{0};
  ORRERY_RETURN_IF_ERROR(FromRocks(status));
  Decoder in(value);
  const uint64_t number = in.Fixed64();
  ORRERY_RETURN_IF_ERROR(in.Finish("engine record " + std::string(key)));
  return number;
}

Bytes EncodeNumber(uint64_t number) {
  Bytes out;
  Encoder(out).Fixed64(number);
  return out;
}

/// The summary that `boot` has left, if it had an observer. Inside RocksDB.
Result<std::optional<Bytes>> ReadSummary(RocksCore& core, uint64_t boot) {
  if (boot == 0) return std::optional(Bytes());
  std::string value;
  const rocksdb::Status status =
      core.db->Get(rocksdb::ReadOptions(), core.Handle(ColumnFamily::kMeta), ToSlice(kSummaryKey), &value);
  if (!status.IsNotFound()) ORRERY_RETURN_IF_ERROR(FromRocks(status));
  Decoder in(value);
  return in.Fixed64() == boot && in.ok() ? std::optional(Bytes(in.Rest())) : std::nullopt;
}

/// Checks the format and begins a new boot, durably. Inside RocksDB.
Status BeginBoot(RocksCore& core) {
  ORRERY_RETURN_IF_ERROR(core.marker.Start(*core.db));
  ORRERY_ASSIGN_OR_RETURN(const uint64_t format, ReadNumber(core, kFormatKey));
  const uint64_t log_format = core.log->storage_format();
  ORRERY_RETURN_IF_ERROR(
      journal::CheckStorageFormat(core.options.folder, format, log_format == kJournaledStorageFormat));
  ORRERY_ASSIGN_OR_RETURN(const uint64_t boot, ReadNumber(core, kBootKey));
  ORRERY_ASSIGN_OR_RETURN(std::optional<Bytes> summary, ReadSummary(core, boot));
  core.observed.Resume(std::move(summary));
  core.boot = boot + 1;
  WriteBatch batch;
  batch.Put(ColumnFamily::kMeta, kFormatKey, EncodeNumber(log_format));
  batch.Put(ColumnFamily::kMeta, kBootKey, EncodeNumber(core.boot));
  rocksdb::WriteBatch rocks(batch.Encoded());
  rocks.PutLogData(core.marker.Next()).PermitUncheckedError();
  core.wal.PrepareWrite(true).PermitUncheckedError();  // The write meets any error again.
  ORRERY_RETURN_IF_ERROR(FromRocks(core.db->Write(rocksdb::WriteOptions(), &rocks)));
  ORRERY_ASSIGN_OR_RETURN(const WalMarker::Position position, core.marker.Here(*core.db));
  ORRERY_RETURN_IF_ERROR(FromRocks(core.db->SyncWAL()));
  core.marker.Synced(position);
  return Status::Ok();
}

}  // namespace

Result<std::unique_ptr<Engine>> OpenRocksEngine(Runtime& runtime, const EngineOptions& options,
                                                std::function<void(const Status&)> on_damage, bool outlasts_damage) {
  ORRERY_RETURN_IF_ERROR(options.Validate());
  auto core = std::make_unique<RocksCore>(runtime, options);
  core->on_damage = std::move(on_damage);
  if (outlasts_damage) core->compaction_guard->OutlastDamage();
  bool created = false;
  WalCheckReport report;
  Status status;
  Result<std::unique_ptr<journal::Reader>> reader = std::unique_ptr<journal::Reader>();
  runtime.offload.Run(Lane::kBackground, [&] {
    status = Prepare(*core, &created, &report);
    if (status.ok()) status = CheckManifestBeforeOpen(runtime.disk, options.folder);
    reader = status.ok() ? journal::Reader::Open(runtime.disk, options.folder) : status;
  });
  ORRERY_RETURN_IF_ERROR(reader.status());
  core->InJob(Lane::kBackground, [&] {
    status = OpenDb(*core, created);
    if (status.ok() && *reader == nullptr) status = BeginBoot(*core);
  });
  if (status.ok() && *reader != nullptr) {
    ORRERY_RETURN_IF_ERROR(core->journal.Recover(**reader));
    report.records += core->written_rows;
    core->InJob(Lane::kBackground, [&] { status = BeginBoot(*core); });
  }
  ORRERY_RETURN_IF_ERROR(status);
  if (!created) {
    runtime.offload.Run(Lane::kBackground,
                        [&] { status = runtime.disk.WriteFileDurably(CreatedMark(options), "orrery engine\n"); });
    ORRERY_RETURN_IF_ERROR(status);
  }
  // The new manifest alone names what the recovery has flushed. A journal vouches for it in its checkpoint.
  if (*reader == nullptr) ORRERY_RETURN_IF_ERROR(core->SaveSyncedSizes());
  core->log->StartKeeper();
  ORRERY_RETURN_IF_ERROR(RecoverImports(*core));
  ORRERY_RETURN_IF_ERROR(core->log->FinishRecovery());
  core->StartWatch();
  ORRERY_LOG(runtime.log, LogLevel::kInfo, "storage", "engine open, boot {}, {} log records replayed", core->boot,
             report.records);
  std::unique_ptr<Engine> engine = std::make_unique<RocksEngine>(std::move(core));
  if (EngineWrapper* wrapper = runtime.rocks.engine_wrapper())
    return wrapper->Wrap(runtime, options, std::move(engine));
  return engine;
}

}  // namespace orrery
