#pragma once

#include <rocksdb/env.h>
#include <rocksdb/file_system.h>

#include <memory>
#include <string>
#include <utility>

namespace orrery {

/// A RocksDB environment that is `base` with its file system replaced by `files`. `base` must outlive it. Internal.
class FileSystemEnv final : public rocksdb::EnvWrapper {
 public:
  FileSystemEnv(rocksdb::Env* base, std::shared_ptr<rocksdb::FileSystem> files) : EnvWrapper(base) {
    file_system_ = std::move(files);
  }
  const char* Name() const override { return file_system_->Name(); }
  /// RocksDB deletes manifests through this function, which EnvWrapper would pass to its base.
  rocksdb::Status DeleteFile(const std::string& path) override { return file_system_->DeleteFile(path, {}, nullptr); }
};

/// Syncs the directory that holds `path`, which makes the names of all its files durable. Blocks.
inline rocksdb::IOStatus SyncDirectoryOf(rocksdb::FileSystem& files, const std::string& path) {
  const size_t slash = path.rfind('/');
  const rocksdb::IOOptions options;
  std::unique_ptr<rocksdb::FSDirectory> directory;
  rocksdb::IOStatus status =
      files.NewDirectory(slash == std::string::npos ? "." : path.substr(0, slash + 1), options, &directory, nullptr);
  if (!status.ok()) return status;
  status = directory->Fsync(options, nullptr);
  directory->Close(options, nullptr).PermitUncheckedError();
  return status;
}

}  // namespace orrery
