#include "storage/rocks/manifest_guard.h"

#include <rocksdb/env.h>
#include <rocksdb/file_system.h>

#include <optional>
#include <string>
#include <utility>

#include "storage/rocks/file_system_env.h"
#include "storage/rocks/manifest.h"
#include "storage/rocks/torn_manifest.h"

namespace orrery {

class ManifestGuard::Directory final : public rocksdb::FSDirectoryWrapper {
 public:
  Directory(std::unique_ptr<rocksdb::FSDirectory>&& directory, ManifestGuard& guard)
      : FSDirectoryWrapper(std::move(directory)), guard_(guard) {}

  rocksdb::IOStatus Fsync(const rocksdb::IOOptions& options, rocksdb::IODebugContext* debug) override {
    return Noted(FSDirectoryWrapper::Fsync(options, debug));
  }
  rocksdb::IOStatus FsyncWithDirOptions(const rocksdb::IOOptions& options, rocksdb::IODebugContext* debug,
                                        const rocksdb::DirFsyncOptions& reason) override {
    return Noted(FSDirectoryWrapper::FsyncWithDirOptions(options, debug, reason));
  }

 private:
  rocksdb::IOStatus Noted(rocksdb::IOStatus status) {
    if (!status.ok()) guard_.NoteFailure();
    return status;
  }

  ManifestGuard& guard_;
};

/// RocksDB flushes its buffer after each record, so no Append holds parts of two.
class ManifestGuard::File final : public rocksdb::FSWritableFileOwnerWrapper {
 public:
  File(std::unique_ptr<rocksdb::FSWritableFile>&& file, ManifestGuard& guard, uint64_t number)
      : FSWritableFileOwnerWrapper(std::move(file)), guard_(guard), written_{.number = number} {}

  rocksdb::IOStatus Append(const rocksdb::Slice& data, const rocksdb::IOOptions& options,
                           rocksdb::IODebugContext* debug) override {
    // No open reads a manifest before its first sync.
    if (synced_bytes_ > 0 && synced_bytes_ < written_.bytes) {
      if (rocksdb::IOStatus synced = Noted(target()->Sync(options, debug)); !synced.ok()) return synced;
    }
    written_.bytes += data.size();
    return Noted(target()->Append(data, options, debug));
  }
  rocksdb::IOStatus Append(const rocksdb::Slice& data, const rocksdb::IOOptions& options,
                           const rocksdb::DataVerificationInfo& /*checksum*/, rocksdb::IODebugContext* debug) override {
    return Append(data, options, debug);
  }
  rocksdb::IOStatus Flush(const rocksdb::IOOptions& options, rocksdb::IODebugContext* debug) override {
    return Noted(target()->Flush(options, debug));
  }
  rocksdb::IOStatus Sync(const rocksdb::IOOptions& options, rocksdb::IODebugContext* debug) override {
    return EndChange(target()->Sync(options, debug));
  }
  rocksdb::IOStatus Fsync(const rocksdb::IOOptions& options, rocksdb::IODebugContext* debug) override {
    return EndChange(target()->Fsync(options, debug));
  }

 private:
  rocksdb::IOStatus Noted(rocksdb::IOStatus status) {
    if (!status.ok()) guard_.NoteFailure();
    return status;
  }
  rocksdb::IOStatus EndChange(rocksdb::IOStatus synced) {
    if (!synced.ok()) return Noted(std::move(synced));
    synced_bytes_ = written_.bytes;
    guard_.NoteSynced(written_);
    return synced;
  }

  ManifestGuard& guard_;
  SyncedSizes::File written_;
  uint64_t synced_bytes_ = 0;  ///< At the end of the last change.
};

class ManifestGuard::FileSystem final : public rocksdb::FileSystemWrapper {
 public:
  FileSystem(const std::shared_ptr<rocksdb::FileSystem>& base, ManifestGuard& guard)
      : FileSystemWrapper(base), guard_(guard) {}

  const char* Name() const override { return "OrreryManifestGuard"; }

  rocksdb::IOStatus NewWritableFile(const std::string& path, const rocksdb::FileOptions& options,
                                    std::unique_ptr<rocksdb::FSWritableFile>* file,
                                    rocksdb::IODebugContext* debug) override {
    rocksdb::IOStatus status = target()->NewWritableFile(path, options, file, debug);
    const std::optional<uint64_t> number = ManifestNumberOf(path);
    if (status.ok() && number) *file = std::make_unique<File>(std::move(*file), guard_, *number);
    return status;
  }

  rocksdb::IOStatus NewDirectory(const std::string& path, const rocksdb::IOOptions& options,
                                 std::unique_ptr<rocksdb::FSDirectory>* directory,
                                 rocksdb::IODebugContext* debug) override {
    rocksdb::IOStatus status = target()->NewDirectory(path, options, directory, debug);
    if (status.ok()) *directory = std::make_unique<Directory>(std::move(*directory), guard_);
    return status;
  }

  rocksdb::IOStatus RenameFile(const std::string& from, const std::string& to, const rocksdb::IOOptions& options,
                               rocksdb::IODebugContext* debug) override {
    if (!to.ends_with("/CURRENT")) return target()->RenameFile(from, to, options, debug);
    rocksdb::IOStatus status = SyncDirectoryOf(*target(), to);
    if (status.ok()) status = target()->RenameFile(from, to, options, debug);
    if (status.ok()) status = SyncDirectoryOf(*target(), to);
    status.ok() ? guard_.NoteSwitched() : guard_.NoteFailure();
    return status;
  }

  rocksdb::IOStatus DeleteFile(const std::string& path, const rocksdb::IOOptions& options,
                               rocksdb::IODebugContext* debug) override {
    const std::optional<uint64_t> manifest = ManifestNumberOf(path);
    if (guard_.has_failed() || (manifest && *manifest >= guard_.synced().number)) {
      return rocksdb::IOStatus::IOError("the file is kept, because the next start may need it", path);
    }
    return target()->DeleteFile(path, options, debug);
  }

 private:
  ManifestGuard& guard_;
};

std::unique_ptr<rocksdb::Env> ManifestGuard::Wrap(rocksdb::Env* base) {
  return std::make_unique<FileSystemEnv>(
      base, std::make_shared<FileSystem>(HideTornManifestEnds(base->GetFileSystem()), *this));
}

SyncedSizes::File ManifestGuard::synced() const {
  const std::lock_guard lock(mutex_);
  return current_;
}

void ManifestGuard::NoteFailure() {
  const std::lock_guard lock(mutex_);
  has_failed_ = true;
}

void ManifestGuard::NoteSynced(SyncedSizes::File manifest) {
  const std::lock_guard lock(mutex_);
  synced_last_ = manifest;
  if (manifest.number == current_.number) current_ = manifest;
}

void ManifestGuard::NoteSwitched() {
  const std::lock_guard lock(mutex_);
  current_ = synced_last_;
}

bool ManifestGuard::has_failed() const {
  const std::lock_guard lock(mutex_);
  return has_failed_;
}

}  // namespace orrery
