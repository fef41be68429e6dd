#include "runtime/real/faulty_env.h"

#include <rocksdb/env.h>
#include <rocksdb/file_system.h>

#include <string>
#include <utility>

namespace orrery {
namespace {

using rocksdb::IODebugContext;
using rocksdb::IOOptions;
using rocksdb::IOStatus;
using rocksdb::Slice;

/// The faults of one path.
struct FaultSite {
  const FileFaults& faults;
  std::string path;

  /// Runs `perform` unless the operation is to fail.
  template <class Perform>
  IOStatus Try(std::string_view operation, Perform perform) const {
    const Status fault = faults(operation, path);
    if (fault.ok()) return perform();
    const std::string why(fault.message());
    return fault.code() == StatusCode::kNoSpace ? IOStatus::NoSpace(path, why) : IOStatus::IOError(path, why);
  }
};

class FaultyWritable final : public rocksdb::FSWritableFileOwnerWrapper {
 public:
  FaultyWritable(std::unique_ptr<rocksdb::FSWritableFile> file, FaultSite site)
      : FSWritableFileOwnerWrapper(std::move(file)), site_(std::move(site)) {}

  IOStatus Append(const Slice& data, const IOOptions& options, IODebugContext* debug) override {
    return site_.Try("write", [&] { return target()->Append(data, options, debug); });
  }
  IOStatus Append(const Slice& data, const IOOptions& options, const rocksdb::DataVerificationInfo& /*info*/,
                  IODebugContext* debug) override {
    return Append(data, options, debug);
  }
  IOStatus Sync(const IOOptions& options, IODebugContext* debug) override {
    return site_.Try("sync", [&] { return target()->Sync(options, debug); });
  }
  IOStatus Fsync(const IOOptions& options, IODebugContext* debug) override {
    return site_.Try("sync", [&] { return target()->Fsync(options, debug); });
  }

 private:
  const FaultSite site_;
};

class FaultyRandomAccess final : public rocksdb::FSRandomAccessFile {
 public:
  FaultyRandomAccess(std::unique_ptr<rocksdb::FSRandomAccessFile> file, FaultSite site)
      : file_(std::move(file)), site_(std::move(site)) {}

  IOStatus Read(uint64_t offset, size_t bytes, const IOOptions& options, Slice* result, char* scratch,
                IODebugContext* debug) const override {
    return site_.Try("read", [&] { return file_->Read(offset, bytes, options, result, scratch, debug); });
  }

 private:
  const std::unique_ptr<rocksdb::FSRandomAccessFile> file_;
  const FaultSite site_;
};

class FaultySequential final : public rocksdb::FSSequentialFileOwnerWrapper {
 public:
  FaultySequential(std::unique_ptr<rocksdb::FSSequentialFile> file, FaultSite site)
      : FSSequentialFileOwnerWrapper(std::move(file)), site_(std::move(site)) {}

  IOStatus Read(size_t bytes, const IOOptions& options, Slice* result, char* scratch, IODebugContext* debug) override {
    return site_.Try("read", [&] { return target()->Read(bytes, options, result, scratch, debug); });
  }

 private:
  const FaultSite site_;
};

class FaultyFileSystem final : public rocksdb::FileSystemWrapper {
 public:
  FaultyFileSystem(const std::shared_ptr<rocksdb::FileSystem>& below, FileFaults faults)
      : FileSystemWrapper(below), faults_(std::move(faults)) {}

  const char* Name() const override { return "OrreryFaulty"; }

  IOStatus NewWritableFile(const std::string& path, const rocksdb::FileOptions& options,
                           std::unique_ptr<rocksdb::FSWritableFile>* file, IODebugContext* debug) override {
    const auto create = [&] { return target()->NewWritableFile(path, options, file, debug); };
    return Wrap<FaultyWritable>(SiteOf(path).Try("create", create), path, *file);
  }
  IOStatus ReopenWritableFile(const std::string& path, const rocksdb::FileOptions& options,
                              std::unique_ptr<rocksdb::FSWritableFile>* file, IODebugContext* debug) override {
    return Wrap<FaultyWritable>(target()->ReopenWritableFile(path, options, file, debug), path, *file);
  }
  IOStatus NewRandomAccessFile(const std::string& path, const rocksdb::FileOptions& options,
                               std::unique_ptr<rocksdb::FSRandomAccessFile>* file, IODebugContext* debug) override {
    return Wrap<FaultyRandomAccess>(target()->NewRandomAccessFile(path, options, file, debug), path, *file);
  }
  IOStatus NewSequentialFile(const std::string& path, const rocksdb::FileOptions& options,
                             std::unique_ptr<rocksdb::FSSequentialFile>* file, IODebugContext* debug) override {
    return Wrap<FaultySequential>(target()->NewSequentialFile(path, options, file, debug), path, *file);
  }
  IOStatus RenameFile(const std::string& from, const std::string& to, const IOOptions& options,
                      IODebugContext* debug) override {
    return SiteOf(to).Try("rename", [&] { return target()->RenameFile(from, to, options, debug); });
  }
  IOStatus DeleteFile(const std::string& path, const IOOptions& options, IODebugContext* debug) override {
    return SiteOf(path).Try("remove", [&] { return target()->DeleteFile(path, options, debug); });
  }

 private:
  FaultSite SiteOf(const std::string& path) const { return {.faults = faults_, .path = path}; }

  template <class Faulty, class File>
  IOStatus Wrap(IOStatus opened, const std::string& path, std::unique_ptr<File>& file) const {
    if (opened.ok()) file = std::make_unique<Faulty>(std::move(file), SiteOf(path));
    return opened;
  }

  const FileFaults faults_;
};

}  // namespace

std::unique_ptr<rocksdb::Env> NewFaultyEnv(rocksdb::Env& below, FileFaults faults) {
  return rocksdb::NewCompositeEnv(std::make_shared<FaultyFileSystem>(below.GetFileSystem(), std::move(faults)));
}

}  // namespace orrery
