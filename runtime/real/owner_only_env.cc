#include "runtime/real/owner_only_env.h"

#include <rocksdb/env.h>
#include <rocksdb/file_system.h>
#include <sys/stat.h>

#include <string>

#include "runtime/real/private_file.h"

namespace orrery {
namespace {

class OwnerOnlyFileSystem final : public rocksdb::FileSystemWrapper {
 public:
  using FileSystemWrapper::FileSystemWrapper;
  const char* Name() const override { return "OrreryOwnerOnly"; }

  rocksdb::IOStatus NewWritableFile(const std::string& path, const rocksdb::FileOptions& options,
                                    std::unique_ptr<rocksdb::FSWritableFile>* file,
                                    rocksdb::IODebugContext* debug) override {
    CreatePrivateFile(path);
    return target()->NewWritableFile(path, options, file, debug);
  }
  rocksdb::IOStatus ReopenWritableFile(const std::string& path, const rocksdb::FileOptions& options,
                                       std::unique_ptr<rocksdb::FSWritableFile>* file,
                                       rocksdb::IODebugContext* debug) override {
    CreatePrivateFile(path);
    return target()->ReopenWritableFile(path, options, file, debug);
  }
  rocksdb::IOStatus LockFile(const std::string& path, const rocksdb::IOOptions& options, rocksdb::FileLock** lock,
                             rocksdb::IODebugContext* debug) override {
    CreatePrivateFile(path);
    return target()->LockFile(path, options, lock, debug);
  }
  rocksdb::IOStatus CreateDirIfMissing(const std::string& path, const rocksdb::IOOptions& options,
                                       rocksdb::IODebugContext* debug) override {
    ::mkdir(path.c_str(), 0700);
    return target()->CreateDirIfMissing(path, options, debug);
  }
};

}  // namespace

std::unique_ptr<rocksdb::Env> NewOwnerOnlyEnv(const std::shared_ptr<rocksdb::FileSystem>& files) {
  return rocksdb::NewCompositeEnv(std::make_shared<OwnerOnlyFileSystem>(files));
}

}  // namespace orrery
