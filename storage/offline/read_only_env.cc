#include "storage/offline/read_only_env.h"

#include <rocksdb/env.h>
#include <rocksdb/file_system.h>

#include <utility>

#include "runtime/encryption/encrypted_env.h"
#include "storage/data_format.h"
#include "storage/rocks/table_check.h"
#include "storage/rocks/torn_manifest.h"

namespace orrery::offline {
namespace {

using rocksdb::FileOptions;
using rocksdb::IODebugContext;
using rocksdb::IOOptions;
using rocksdb::IOStatus;

class ReadOnlyFileSystem final : public rocksdb::FileSystemWrapper {
 public:
  using Path = const std::string&;
  using Writable = std::unique_ptr<rocksdb::FSWritableFile>;

  explicit ReadOnlyFileSystem(const std::shared_ptr<rocksdb::FileSystem>& base) : FileSystemWrapper(base) {}

  const char* Name() const override { return "OrreryReadOnly"; }

  IOStatus NewRandomAccessFile(Path path, const FileOptions& options,
                               std::unique_ptr<rocksdb::FSRandomAccessFile>* file, IODebugContext* debug) override {
    std::unique_ptr<rocksdb::FSRandomAccessFile> opened;
    IOStatus status = target()->NewRandomAccessFile(path, options, &opened, debug);
    uint64_t size = 0;
    if (status.ok()) status = target()->GetFileSize(path, options.io_options, &size, debug);
    if (status.ok()) status = CheckTableProperties(*opened, path, size, options.io_options, debug);
    if (status.ok()) *file = std::move(opened);
    return status;
  }

  IOStatus NewWritableFile(Path path, const FileOptions&, Writable*, IODebugContext*) override { return Refuse(path); }
  IOStatus ReopenWritableFile(Path path, const FileOptions&, Writable*, IODebugContext*) override {
    return Refuse(path);
  }
  IOStatus ReuseWritableFile(Path path, Path, const FileOptions&, Writable*, IODebugContext*) override {
    return Refuse(path);
  }
  IOStatus NewRandomRWFile(Path path, const FileOptions&, std::unique_ptr<rocksdb::FSRandomRWFile>*,
                           IODebugContext*) override {
    return Refuse(path);
  }
  IOStatus NewMemoryMappedFileBuffer(Path path, std::unique_ptr<rocksdb::MemoryMappedFileBuffer>*) override {
    return Refuse(path);
  }
  IOStatus NewLogger(Path path, const IOOptions&, std::shared_ptr<rocksdb::Logger>*, IODebugContext*) override {
    return Refuse(path);
  }
  IOStatus LockFile(Path path, const IOOptions&, rocksdb::FileLock**, IODebugContext*) override { return Refuse(path); }
  IOStatus DeleteFile(Path path, const IOOptions&, IODebugContext*) override { return Refuse(path); }
  IOStatus Truncate(Path path, size_t, const IOOptions&, IODebugContext*) override { return Refuse(path); }
  IOStatus RenameFile(Path path, Path, const IOOptions&, IODebugContext*) override { return Refuse(path); }
  IOStatus LinkFile(Path path, Path, const IOOptions&, IODebugContext*) override { return Refuse(path); }
  IOStatus CreateDir(Path path, const IOOptions&, IODebugContext*) override { return Refuse(path); }
  IOStatus CreateDirIfMissing(Path path, const IOOptions&, IODebugContext*) override { return Refuse(path); }
  IOStatus DeleteDir(Path path, const IOOptions&, IODebugContext*) override { return Refuse(path); }

 private:
  static IOStatus Refuse(Path path) { return IOStatus::IOError("the engine is open for reading only", path); }
};

}  // namespace

std::shared_ptr<rocksdb::Env> NewReadOnlyEnv(const StoredPath& of) {
  std::shared_ptr<rocksdb::FileSystem> files = rocksdb::FileSystem::Default();
  if (of.keys != nullptr) files = encryption::NewEncryptedFileSystem(files, of.keys);
  // Not FileSystemEnv: RocksDB also calls the file functions of Env itself, which that one passes to its base.
  return rocksdb::NewCompositeEnv(std::make_shared<ReadOnlyFileSystem>(HideTornManifestEnds(files)));
}

Status ReadFailure(const rocksdb::Status& status) {
  if (status.ok()) return Status::Ok();
  std::string message = status.getState() == nullptr ? status.ToString() : status.getState();
  // RocksDB asks for a missing 7.sst a second time under the name that files had long ago.
  for (size_t at = 0; (at = message.find(".ldb", at)) != std::string::npos;) message.replace(at, 4, ".sst");
  const bool unreadable = status.IsIOError() && !status.IsPathNotFound();
  return Status(unreadable ? StatusCode::kIoError : StatusCode::kCorruption, std::move(message));
}

Status CheckDataFormatReadOnly(const std::string& directory) {
  return CheckDataFormat(directory, NewReadOnlyEnv({.path = directory}).get());
}

}  // namespace orrery::offline
