#include "embedded/database.h"

#include <algorithm>
#include <filesystem>
#include <limits>
#include <map>

#include "api/limits.h"
#include "client/backup/verify.h"
#include "embedded/database_backup.h"
#include "embedded/database_impl.h"
#include "embedded/layout.h"
#include "runtime/real/os_encryption.h"

// Opening, column families, writes outside of transactions, and backups.

namespace orrery {
namespace {

using std::chrono::milliseconds;

embedded::CoreOptions CoreOptionsOf(const DatabaseOptions& options) {
  constexpr uint64_t kLogBuffers = 4;  // An open reads the log: it shall not take long.
  embedded::CoreOptions core;
  core.create = options.create;
  core.sync = options.sync;
  // Nanoseconds cannot hold more than 292 years, which is as good as forever.
  core.retention = std::min(options.retention, std::chrono::duration_cast<milliseconds>(Duration::max()));
  core.engine.block_cache_bytes = std::min(options.cache_bytes, uint64_t{1} << 40);
  core.engine.write_buffer_bytes = options.write_buffer_bytes;
  core.engine.wal_bytes_max = options.write_buffer_bytes * kLogBuffers;
  core.engine.counts_hits = true;
  return core;
}

Status CheckOptions(const DatabaseOptions& options) {
  if (options.retention < milliseconds::zero()) return Status(StatusCode::kInvalidArgument, "retention is negative");
  if (options.cache_bytes < (uint64_t{1} << 20)) {
    return Status(StatusCode::kInvalidArgument,
                  "cache_bytes is " + std::to_string(options.cache_bytes) + ", at least 1 MiB is needed");
  }
  if (options.write_buffer_bytes < (uint64_t{64} << 10) || options.write_buffer_bytes > (uint64_t{4} << 30)) {
    return Status(StatusCode::kInvalidArgument, "write_buffer_bytes is " + std::to_string(options.write_buffer_bytes) +
                                                    ", it must be between 64 KiB and 4 GiB");
  }
  return Status::Ok();
}

/// A relative path is resolved now: the working directory may change.
Result<encryption::KeySource> KeySourceOf(const DatabaseKeys& keys) {
  encryption::KeySource source{.file = keys.file, .command = keys.command, .text = keys.text};
  if (source.empty()) return Status(StatusCode::kInvalidArgument, "DatabaseKeys: set file, command or text");
  if (std::error_code error; !source.file.empty()) source.file = std::filesystem::current_path(error) / source.file;
  return source;
}

Status RestoreWith(const encryption::KeySource& source, const std::string& directory, const std::string& path,
                   const std::string& id) {
  ORRERY_RETURN_IF_ERROR(embedded::CheckBackupDirectory(directory, path));
  ORRERY_ASSIGN_OR_RETURN(const encryption::Options keys, encryption::LoadKeys(source));
  ORRERY_ASSIGN_OR_RETURN(const auto store, embedded::OpenBackupDirectory(directory, false, keys));
  backup::Repository repository(*store);
  ORRERY_ASSIGN_OR_RETURN(const backup::Manifest manifest, repository.LoadFinished(id));
  return embedded::BuildDatabase(path, keys, embedded::Signals::kLeave, [&](embedded::Core& core) {
    return embedded::RestoreInto(core, repository, manifest, {}).status();
  });
}

/// Deletes the stored keys within `bounds`, in steps and backwards: a chosen version must outlast the lower ones that
/// it hides.
Status EraseRows(const embedded::OpenDatabase& open, embedded::Bounds bounds) {
  constexpr size_t kStepRows = 1000;
  constexpr size_t kStepBytes = size_t{4} << 20;
  while (true) {
    embedded::Write write{.seen = open.loop->Now()};
    BlockingReader reader(*write.seen.state->snapshot);
    const std::unique_ptr<EngineIterator> rows = embedded::WalkRows(reader, write.seen, bounds);
    size_t bytes = 0;
    for (rows->SeekToLast(); rows->Valid() && write.changes.size() < kStepRows && bytes < kStepBytes; rows->Prev()) {
      write.changes.push_back({.key = Bytes(rows->key())});
      bytes += rows->value().size();
    }
    if (write.changes.empty() || !rows->status().ok()) return rows->status();
    bounds.end = write.changes.back().key;
    ORRERY_RETURN_IF_ERROR(open.Commit(write));
  }
}

}  // namespace

namespace embedded {

Result<uint64_t> ExpiryAfter(Timestamp now, milliseconds ttl) {
  if (ttl < milliseconds::zero() || ttl.count() > std::numeric_limits<int64_t>::max() / 4) {
    return Status(StatusCode::kInvalidArgument, "TTL out of range: " + std::to_string(ttl.count()) + " ms");
  }
  return ttl == milliseconds::zero() ? 0 : PhysicalMs(now) + static_cast<uint64_t>(ttl.count());
}

Status CheckTtl(milliseconds ttl) {
  if (ttl > milliseconds::zero()) return Status::Ok();
  return Status(StatusCode::kInvalidArgument, "the TTL must be positive, it is " + std::to_string(ttl.count()) + " ms");
}

Status MovedFrom(const char* what) {
  return Status(StatusCode::kInvalidArgument,
                std::string("the ") + what + " was moved from, or given a column family of another database");
}

Result<Bytes> FamilyView::StoredKey(ByteView key) const {
  ORRERY_RETURN_IF_ERROR(ValidateKey(key));
  if (!name.empty()) return FamilyPrefix(name).append(key);
  if (!key.starts_with(kReservedPrefix) || !use->is_reserved) return Bytes(key);
  return Status(StatusCode::kInvalidArgument,
                "key " + Printable(key) + " begins with the bytes that column families use");
}

Result<Bytes> FamilyView::Admit(ByteView key, Access access, OpenTransaction* transaction) const {
  ORRERY_ASSIGN_OR_RETURN(Bytes stored, StoredKey(key));
  const ByteView view = stored;
  ORRERY_RETURN_IF_ERROR(
      use->traffic.Admit({&view, 1}, access, *counts, transaction == nullptr ? nullptr : &transaction->admitted));
  return stored;
}

Status OpenDatabase::Commit(Write write) const {
  if (keeps_versions) {
    BlockingReader reader(*write.seen.state->snapshot);
    ORRERY_RETURN_IF_ERROR(LookBehind(reader, write));
  }
  return loop->Commit(std::move(write)).status();
}

Status OpenDatabase::Reserve(SharedUse& use) {
  if (use.is_reserved) return Status::Ok();
  const std::lock_guard lock(reserving);
  if (use.is_reserved) return Status::Ok();
  const Moment now = loop->Now();
  BlockingReader reader(*now.state->snapshot);
  const std::unique_ptr<EngineIterator> own = WalkRows(reader, now, BoundsOfPrefix(kReservedPrefix));
  own->SeekToFirst();
  ORRERY_RETURN_IF_ERROR(own->status());
  if (own->Valid()) {
    return Status(StatusCode::kConflict,
                  "key " + Printable(own->key()) + " begins with the bytes that column families need");
  }
  ORRERY_RETURN_IF_ERROR(loop->Run([](Core& core) { return core.RaiseFormat(); }));
  use.is_reserved = true;  // Before any reader can meet the mark. If its commit fails, so do all later ones.
  return Commit(
      {.changes = {{.key = Bytes(kReservedPrefix), .payload = EncodePayload(0, kReservedMark)}}, .seen = now});
}

}  // namespace embedded

void DatabaseBatch::Put(std::string_view key, std::string_view value, milliseconds life) {
  changes_.push_back({.key = std::string(key), .value = std::string(value), .life = life});
}

void DatabaseBatch::Delete(std::string_view key) {
  changes_.push_back({.key = std::string(key), .value = std::nullopt, .life = milliseconds::zero()});
}

Result<std::unique_ptr<Database>> Database::Open(const std::string& path, const DatabaseOptions& options) {
  return Impl::Open(path, options, {});
}

Result<std::unique_ptr<Database>> Database::OpenEncrypted(const std::string& path, const DatabaseKeys& keys,
                                                          const DatabaseOptions& options) {
  ORRERY_ASSIGN_OR_RETURN(encryption::KeySource source, KeySourceOf(keys));
  return Impl::Open(path, options, std::move(source));
}

Result<std::unique_ptr<Database>> Database::OpenWithFaults(const std::string& path, DatabaseFaults faults,
                                                           const DatabaseOptions& options) {
  return Impl::Open(path, options, {}, std::move(faults));
}

Result<std::unique_ptr<Database>> Database::Impl::Open(const std::string& path, const DatabaseOptions& options,
                                                       encryption::KeySource key_source, FileFaults faults) {
  ORRERY_RETURN_IF_ERROR(CheckOptions(options));
  if (path.find('\0') != std::string::npos) {
    return Status(StatusCode::kInvalidArgument, "the path " + Printable(path, path.size()) + " contains a NUL byte");
  }
  auto open = std::make_shared<embedded::OpenDatabase>();
  ORRERY_ASSIGN_OR_RETURN(const encryption::Options keys, encryption::LoadKeys(key_source));
  ORRERY_ASSIGN_OR_RETURN(open->loop,
                          embedded::DatabaseLoop::Start(path, CoreOptionsOf(options), keys, std::move(faults)));
  open->key_source = std::move(key_source);
  open->keeps_versions = options.retention > milliseconds::zero();
  open->backup_source = embedded::BackupSourceOf(path);
  auto use = std::make_shared<embedded::SharedUse>();
  const embedded::Moment now = open->loop->Now();
  BlockingReader reader(*now.state->snapshot);
  ORRERY_ASSIGN_OR_RETURN(use->is_reserved, embedded::HasReservedMark(reader));
  return std::unique_ptr<Database>(new Database(std::make_shared<Impl>(Impl{std::move(open), {std::move(use), ""}})));
}

Database::~Database() = default;

Result<std::unique_ptr<Database>> Database::Family(std::string_view name) {
  if (!name.empty()) {
    ORRERY_RETURN_IF_ERROR(embedded::ValidateFamilyName(name));
    ORRERY_RETURN_IF_ERROR(impl_->open->Reserve(*impl_->family.use));
  }
  return std::unique_ptr<Database>(
      new Database(std::make_shared<Impl>(Impl{impl_->open, {impl_->family.use, std::string(name)}})));
}

Status Database::Clear() {
  const embedded::FamilyView& family = impl_->family;
  const embedded::OpenDatabase& open = *impl_->open;
  if (!family.name.empty()) {
    ORRERY_RETURN_IF_ERROR(EraseRows(open, embedded::StoredBounds(family.name, {})));
    return EraseRows(open, embedded::VersionedBounds(family.name, {}));
  }
  const embedded::Bounds reserved = embedded::BoundsOfPrefix(embedded::kReservedPrefix);
  ORRERY_RETURN_IF_ERROR(EraseRows(open, {.begin = "", .end = reserved.begin}));
  ORRERY_RETURN_IF_ERROR(EraseRows(open, {.begin = reserved.end, .end = ""}));
  const std::lock_guard lock(impl_->open->reserving);
  return EraseRows(open, family.use->is_reserved ? embedded::VersionedBounds("", {}) : reserved);
}

Status Database::PutAt(std::string_view key, uint64_t version, std::string_view value) {
  return Atomically([&](Transaction& transaction) { return transaction.PutAt(key, version, value); });
}

Status Database::DeleteAt(std::string_view key, uint64_t version) {
  return Atomically([&](Transaction& transaction) { return transaction.DeleteAt(key, version); });
}

Status Database::DiscardBefore(std::string_view key, uint64_t version) {
  ORRERY_RETURN_IF_ERROR(ValidateKey(key));
  if (!impl_->family.use->is_reserved) return Status::Ok();
  const std::string& family = impl_->family.name;
  const embedded::Bounds older{embedded::VersionedKey(family, key, version),
                               embedded::VersionedKey(family, key, 0) + '\0'};
  const Snapshot now = Now();
  const std::unique_ptr<EngineIterator> rows = now.impl_->Rows(older);
  rows->SeekToFirst();
  if (!rows->Valid()) return rows->status();
  const Bytes newest(rows->key());
  ORRERY_RETURN_IF_ERROR(EraseRows(*impl_->open, {newest + '\0', older.end}));
  if (rows->value() != embedded::VersionedValue(std::nullopt)) return Status::Ok();
  const Status erased =
      impl_->open->Commit({.changes = {{.key = newest}}, .seen = now.impl_->moment, .relies_on = std::vector<Bytes>()});
  return erased.code() == StatusCode::kConflict ? Status::Ok() : erased;  // It has been replaced.
}

Status Database::Put(std::string_view key, std::string_view value) {
  DatabaseBatch batch;
  batch.Put(key, value);
  return Write(batch);
}

Status Database::Put(std::string_view key, std::string_view value, milliseconds life) {
  ORRERY_RETURN_IF_ERROR(embedded::CheckTtl(life));
  DatabaseBatch batch;
  batch.Put(key, value, life);
  return Write(batch);
}

Status Database::Delete(std::string_view key) {
  DatabaseBatch batch;
  batch.Delete(key);
  return Write(batch);
}

Status Database::Write(const DatabaseBatch& batch) {
  if (batch.empty()) return Status::Ok();
  embedded::Write write{.seen = impl_->open->loop->Now()};
  std::map<std::string_view, size_t> places;  // Of each key's change.
  size_t bytes = 0;
  for (const DatabaseBatch::Change& change : batch.changes_) {
    const std::string_view value = change.value ? std::string_view(*change.value) : std::string_view();
    ORRERY_ASSIGN_OR_RETURN(Bytes key, impl_->family.StoredKey(change.key));
    ORRERY_RETURN_IF_ERROR(ValidateValue(value));
    bytes += change.key.size() + value.size();
    std::optional<Bytes> payload;
    if (change.value) {
      ORRERY_ASSIGN_OR_RETURN(const uint64_t expires_ms, embedded::ExpiryAfter(write.seen.at, change.life));
      payload = embedded::EncodePayload(expires_ms, value);
    }
    const auto [place, added] = places.try_emplace(change.key, write.changes.size());
    if (added) write.changes.push_back({.key = std::move(key)});
    write.changes[place->second].payload = std::move(payload);
  }
  if (bytes > embedded::BufferedTransaction::kBytesMax) {
    return Status(StatusCode::kTooLarge, "batch has " + std::to_string(bytes) + " bytes of keys and values, at most " +
                                             std::to_string(embedded::BufferedTransaction::kBytesMax) + " are allowed");
  }
  std::vector<ByteView> keys;
  keys.reserve(write.changes.size());
  for (const embedded::Change& change : write.changes) keys.push_back(change.key);
  ORRERY_RETURN_IF_ERROR(impl_->family.use->traffic.Admit(keys, Access::kWrite, *impl_->family.counts));
  return impl_->open->Commit(std::move(write));
}

Result<DatabaseBackupInfo> Database::Backup(const std::string& directory, const DatabaseBackupOptions& options) const {
  ORRERY_RETURN_IF_ERROR(embedded::CheckBackupDirectory(directory, impl_->open->backup_source));
  ORRERY_ASSIGN_OR_RETURN(const encryption::Options keys, encryption::LoadKeys(impl_->open->key_source));
  ORRERY_ASSIGN_OR_RETURN(const auto store, embedded::OpenBackupDirectory(directory, true, keys));
  backup::Repository repository(*store);
  embedded::BackupRequest request{.source = impl_->open->backup_source, .choice = {.incremental = options.incremental}};
  request.job.bytes_per_second = options.bytes_per_second;
  request.job.is_interrupted = [&options] { return options.cancel != nullptr && options.cancel->load(); };
  const embedded::Moment now = impl_->open->loop->Now();
  backup::Manifest manifest;
  ORRERY_RETURN_IF_ERROR(embedded::RunBesideDatabase([&](Runtime& runtime) -> Status {
    ORRERY_ASSIGN_OR_RETURN(manifest, embedded::BackUp(runtime, now, repository, request));
    return Status::Ok();
  }));
  const backup::BackupSizes sizes = backup::SizesOf(manifest);
  return DatabaseBackupInfo{.id = manifest.id,
                            .parent = manifest.parent,
                            .version = manifest.at.value(),
                            .keys = sizes.rows,
                            .stored_bytes = sizes.added_bytes};
}

Status Database::Restore(const std::string& directory, const std::string& path, const std::string& id) {
  return RestoreWith({}, directory, path, id);
}

Status Database::RestoreEncrypted(const std::string& directory, const std::string& path, const DatabaseKeys& keys,
                                  const std::string& id) {
  ORRERY_ASSIGN_OR_RETURN(const encryption::KeySource source, KeySourceOf(keys));
  return RestoreWith(source, directory, path, id);
}

Status Database::failure() const {
  return impl_->open->loop->failure();
}

}  // namespace orrery
