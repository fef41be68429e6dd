#include "embedded/database.h"

#include <algorithm>
#include <filesystem>
#include <limits>
#include <map>
#include <thread>

#include "api/limits.h"
#include "backup/verify.h"
#include "embedded/buffered_transaction.h"
#include "embedded/database_backup.h"
#include "embedded/database_loop.h"
#include "embedded/layout.h"
#include "runtime/real/os_encryption.h"
#include "storage/blocking_reader.h"

namespace orrery {
namespace {

using std::chrono::milliseconds;

/// When something that lives for `life` from `now` on has expired; 0: never.
Result<uint64_t> ExpiryAfter(Timestamp now, milliseconds life) {
  if (life < milliseconds::zero() || life.count() > std::numeric_limits<int64_t>::max() / 4) {
    return Status(StatusCode::kInvalidArgument, "TTL out of range: " + std::to_string(life.count()) + " ms");
  }
  return life == milliseconds::zero() ? 0 : PhysicalMs(now) + static_cast<uint64_t>(life.count());
}

Status CheckLife(milliseconds life) {
  if (life > milliseconds::zero()) return Status::Ok();
  return Status(StatusCode::kInvalidArgument,
                "the TTL must be positive, it is " + std::to_string(life.count()) + " ms");
}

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
  return core;
}

Status MovedFrom(const char* what) {
  return Status(StatusCode::kInvalidArgument, std::string("the ") + what + " was moved from");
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

}  // namespace

struct Database::Impl {
  static Result<std::unique_ptr<Database>> Open(const std::string& path, const DatabaseOptions& options,
                                                encryption::KeySource key_source);

  /// Reads what it has to know before, and waits for the answer.
  Status Commit(embedded::Write write) {
    if (keeps_versions) {
      BlockingReader reader(*write.seen.state->snapshot);
      ORRERY_RETURN_IF_ERROR(embedded::LookBehind(reader, write));
    }
    return loop->Commit(std::move(write)).status();
  }

  std::unique_ptr<embedded::DatabaseLoop> loop;
  encryption::KeySource key_source;
  bool keeps_versions = true;
  std::string backup_source;  ///< Taken at the open: the working directory may change.
};

struct Database::Snapshot::Impl {
  explicit Impl(embedded::Moment seen) : moment(std::move(seen)), reader(*moment.state->snapshot) {}

  const embedded::Moment moment;
  mutable BlockingReader reader;  ///< For any number of threads.
};

struct Database::Iterator::Impl {
  std::shared_ptr<const Snapshot::Impl> snapshot;
  std::shared_ptr<const embedded::BufferedTransaction> writes;  ///< Null outside a transaction.
  std::unique_ptr<EngineIterator> rows;
};

struct Database::Transaction::Impl {
  Impl(std::weak_ptr<Database::Impl> of, std::shared_ptr<const Snapshot::Impl> begun)
      : database(std::move(of)),
        snapshot(std::move(begun)),
        buffer(std::make_shared<embedded::BufferedTransaction>(snapshot->moment)) {}

  static Status CheckWritable(const std::unique_ptr<Impl>& impl) {
    if (impl == nullptr) return MovedFrom("transaction");
    if (impl->outcome)
      return Status(StatusCode::kInvalidArgument, "the transaction has ended: Commit was called before");
    return impl->misuse;
  }
  Status Commit() const {
    if (!buffer->writes()) return Status::Ok();
    const std::shared_ptr<Database::Impl> open = database.lock();
    if (open == nullptr) return Status(StatusCode::kClosed, "the database is closed");
    return open->Commit(buffer->ToWrite());
  }

  std::weak_ptr<Database::Impl> database;
  std::shared_ptr<const Snapshot::Impl> snapshot;
  std::shared_ptr<embedded::BufferedTransaction> buffer;  ///< Shared with its iterators.
  Status misuse;                                          ///< The error of ReturnTo, which cannot return one.
  std::optional<Status> outcome;                          ///< Of Commit.
};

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

Result<std::unique_ptr<Database>> Database::Impl::Open(const std::string& path, const DatabaseOptions& options,
                                                       encryption::KeySource key_source) {
  ORRERY_RETURN_IF_ERROR(CheckOptions(options));
  if (path.find('\0') != std::string::npos) {
    return Status(StatusCode::kInvalidArgument, "the path " + Printable(path, path.size()) + " contains a NUL byte");
  }
  auto impl = std::make_shared<Impl>();
  ORRERY_ASSIGN_OR_RETURN(const encryption::Options keys, encryption::LoadKeys(key_source));
  ORRERY_ASSIGN_OR_RETURN(impl->loop, embedded::DatabaseLoop::Start(path, CoreOptionsOf(options), keys));
  impl->key_source = std::move(key_source);
  impl->keeps_versions = options.retention > milliseconds::zero();
  impl->backup_source = embedded::BackupSourceOf(path);
  return std::unique_ptr<Database>(new Database(std::move(impl)));
}

Database::~Database() = default;

Result<std::optional<std::string>> Database::Get(std::string_view key) const {
  ORRERY_RETURN_IF_ERROR(ValidateKey(key));
  const embedded::Moment now = impl_->loop->Now();
  BlockingReader reader(*now.state->snapshot);
  return embedded::ReadValue(reader, now, key);
}

Status Database::Put(std::string_view key, std::string_view value) {
  DatabaseBatch batch;
  batch.Put(key, value);
  return Write(batch);
}

Status Database::Put(std::string_view key, std::string_view value, milliseconds life) {
  ORRERY_RETURN_IF_ERROR(CheckLife(life));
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
  embedded::Write write{.seen = impl_->loop->Now()};
  std::map<std::string_view, size_t> places;  // Of each key's change.
  size_t bytes = 0;
  for (const DatabaseBatch::Change& change : batch.changes_) {
    const std::string_view value = change.value ? std::string_view(*change.value) : std::string_view();
    ORRERY_RETURN_IF_ERROR(ValidateKey(change.key));
    ORRERY_RETURN_IF_ERROR(ValidateValue(value));
    bytes += change.key.size() + value.size();
    std::optional<Bytes> payload;
    if (change.value) {
      ORRERY_ASSIGN_OR_RETURN(const uint64_t expires_ms, ExpiryAfter(write.seen.at, change.life));
      payload = embedded::EncodePayload(expires_ms, value);
    }
    const auto [place, added] = places.try_emplace(change.key, write.changes.size());
    if (added) write.changes.push_back({.key = change.key});
    write.changes[place->second].payload = std::move(payload);
  }
  if (bytes > embedded::BufferedTransaction::kBytesMax) {
    return Status(StatusCode::kTooLarge, "batch has " + std::to_string(bytes) + " bytes of keys and values, at most " +
                                             std::to_string(embedded::BufferedTransaction::kBytesMax) + " are allowed");
  }
  return impl_->Commit(std::move(write));
}

Database::Snapshot Database::Now() const {
  return Snapshot(std::make_shared<Snapshot::Impl>(impl_->loop->Now()));
}

Result<Database::Snapshot> Database::AsOf(DatabaseVersion version) const {
  ORRERY_ASSIGN_OR_RETURN(embedded::Moment moment, embedded::AsOf(impl_->loop->Now(), Timestamp(version)));
  return Snapshot(std::make_shared<Snapshot::Impl>(std::move(moment)));
}

DatabaseVersion Database::AtTime(std::chrono::system_clock::time_point time) {
  const auto ms = std::chrono::duration_cast<milliseconds>(time.time_since_epoch()).count();
  return MakeTimestamp(static_cast<uint64_t>(std::max<int64_t>(ms, 0)), 0).value();
}

Database::Iterator Database::Walk(std::string_view begin, std::string_view end) const {
  return Now().Walk(begin, end);
}

Database::Transaction Database::Begin() {
  auto snapshot = std::make_shared<Snapshot::Impl>(impl_->loop->Now());
  return Transaction(std::make_unique<Transaction::Impl>(impl_, std::move(snapshot)));
}

Status Database::Atomically(const std::function<Status(Transaction&)>& body) {
  if (!body) return Status(StatusCode::kInvalidArgument, "the function given to Atomically is empty");
  constexpr auto kPauseMax = std::chrono::microseconds(5000);
  for (auto pause = std::chrono::microseconds(50);; pause = std::min(pause * 2, kPauseMax)) {
    Transaction transaction = Begin();
    ORRERY_RETURN_IF_ERROR(body(transaction));
    const bool ended = transaction.impl_ != nullptr && transaction.impl_->outcome;
    const Status status = ended ? *transaction.impl_->outcome : transaction.Commit();
    if (status.code() != StatusCode::kConflict) return status;
    std::this_thread::sleep_for(pause);
  }
}

Result<DatabaseBackupInfo> Database::Backup(const std::string& directory, const DatabaseBackupOptions& options) const {
  ORRERY_RETURN_IF_ERROR(embedded::CheckBackupDirectory(directory, impl_->backup_source));
  ORRERY_ASSIGN_OR_RETURN(const encryption::Options keys, encryption::LoadKeys(impl_->key_source));
  ORRERY_ASSIGN_OR_RETURN(const auto store, embedded::OpenBackupDirectory(directory, true, keys));
  backup::Repository repository(*store);
  embedded::BackupRequest request{.source = impl_->backup_source, .choice = {.incremental = options.incremental}};
  request.job.bytes_per_second = options.bytes_per_second;
  request.job.is_interrupted = [&options] { return options.cancel != nullptr && options.cancel->load(); };
  const embedded::Moment now = impl_->loop->Now();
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
  return impl_->loop->failure();
}

Database::Iterator::Iterator(std::unique_ptr<Impl> impl) : impl_(std::move(impl)) {}
Database::Iterator::Iterator(Iterator&&) noexcept = default;
Database::Iterator& Database::Iterator::operator=(Iterator&&) noexcept = default;
Database::Iterator::~Iterator() = default;

void Database::Iterator::SeekToFirst() {
  if (impl_) impl_->rows->SeekToFirst();
}
void Database::Iterator::SeekToLast() {
  if (impl_) impl_->rows->SeekToLast();
}
void Database::Iterator::Seek(std::string_view key) {
  if (impl_) impl_->rows->Seek(Bytes(key));  // A copy: it may be a view of the current row.
}
void Database::Iterator::SeekForPrev(std::string_view key) {
  if (impl_) impl_->rows->SeekForPrev(Bytes(key));
}
void Database::Iterator::Next() {
  if (Valid()) impl_->rows->Next();
}
void Database::Iterator::Prev() {
  if (Valid()) impl_->rows->Prev();
}
bool Database::Iterator::Valid() const {
  return impl_ && impl_->rows->Valid();
}
std::string_view Database::Iterator::key() const {
  return Valid() ? impl_->rows->key() : std::string_view();
}
std::string_view Database::Iterator::value() const {
  return Valid() ? impl_->rows->value() : std::string_view();
}
Status Database::Iterator::status() const {
  return impl_ ? impl_->rows->status() : MovedFrom("iterator, or its snapshot or transaction,");
}

DatabaseVersion Database::Snapshot::version() const {
  return impl_ ? impl_->moment.at.value() : 0;
}

Result<std::optional<std::string>> Database::Snapshot::Get(std::string_view key) const {
  if (!impl_) return MovedFrom("snapshot");
  ORRERY_RETURN_IF_ERROR(ValidateKey(key));
  return embedded::ReadValue(impl_->reader, impl_->moment, key);
}

Database::Iterator Database::Snapshot::Walk(std::string_view begin, std::string_view end) const {
  if (!impl_) return Iterator(nullptr);
  auto rows = embedded::WalkRows(impl_->reader, impl_->moment, {Bytes(begin), Bytes(end)});
  return Iterator(std::make_unique<Iterator::Impl>(Iterator::Impl{impl_, nullptr, std::move(rows)}));
}

Database::Transaction::Transaction(std::unique_ptr<Impl> impl) : impl_(std::move(impl)) {}
Database::Transaction::Transaction(Transaction&&) noexcept = default;
Database::Transaction& Database::Transaction::operator=(Transaction&&) noexcept = default;
Database::Transaction::~Transaction() = default;

Result<std::optional<std::string>> Database::Transaction::Get(std::string_view key) const {
  if (!impl_) return MovedFrom("transaction");
  ORRERY_RETURN_IF_ERROR(ValidateKey(key));
  return impl_->buffer->Get(impl_->snapshot->reader, key);
}

Result<std::optional<std::string>> Database::Transaction::GetForUpdate(std::string_view key) {
  ORRERY_RETURN_IF_ERROR(Impl::CheckWritable(impl_));
  ORRERY_RETURN_IF_ERROR(impl_->buffer->RelyOn(key));
  return Get(key);
}

Status Database::Transaction::Put(std::string_view key, std::string_view value) {
  ORRERY_RETURN_IF_ERROR(Impl::CheckWritable(impl_));
  return impl_->buffer->Put(key, value, 0);
}

Status Database::Transaction::Put(std::string_view key, std::string_view value, milliseconds life) {
  ORRERY_RETURN_IF_ERROR(Impl::CheckWritable(impl_));
  ORRERY_RETURN_IF_ERROR(CheckLife(life));
  ORRERY_ASSIGN_OR_RETURN(const uint64_t expires_ms, ExpiryAfter(impl_->buffer->moment().at, life));
  return impl_->buffer->Put(key, value, expires_ms);
}

Status Database::Transaction::Delete(std::string_view key) {
  ORRERY_RETURN_IF_ERROR(Impl::CheckWritable(impl_));
  return impl_->buffer->Erase(key);
}

Database::Iterator Database::Transaction::Walk(std::string_view begin, std::string_view end) const {
  if (!impl_) return Iterator(nullptr);
  auto rows = impl_->buffer->Walk(impl_->snapshot->reader, {Bytes(begin), Bytes(end)});
  return Iterator(std::make_unique<Iterator::Impl>(Iterator::Impl{impl_->snapshot, impl_->buffer, std::move(rows)}));
}

size_t Database::Transaction::Save() const {
  return impl_ ? impl_->buffer->Save() : 0;
}

void Database::Transaction::ReturnTo(size_t savepoint) {
  if (!Impl::CheckWritable(impl_).ok()) return;
  if (savepoint <= Save()) return impl_->buffer->ReturnTo(savepoint);
  impl_->misuse = Status(StatusCode::kInvalidArgument, "ReturnTo was given " + std::to_string(savepoint) +
                                                           ", which is not a savepoint of this transaction");
}

Status Database::Transaction::Commit() {
  ORRERY_RETURN_IF_ERROR(Impl::CheckWritable(impl_));
  impl_->outcome = impl_->Commit();
  return *impl_->outcome;
}

}  // namespace orrery
