#include "storage/rocks/torn_manifest.h"

#include <rocksdb/file_system.h>

#include <algorithm>
#include <string>
#include <utility>

#include "storage/rocks/manifest.h"

namespace orrery {
namespace {

class ManifestInMemory final : public rocksdb::FSSequentialFile {
 public:
  explicit ManifestInMemory(std::string content) : content_(std::move(content)) {}

  rocksdb::IOStatus Read(size_t size, const rocksdb::IOOptions& /*options*/, rocksdb::Slice* result, char* scratch,
                         rocksdb::IODebugContext* /*debug*/) override {
    *result = rocksdb::Slice(scratch, content_.copy(scratch, size, offset_));
    return Skip(size);
  }
  rocksdb::IOStatus Skip(uint64_t size) override {
    offset_ += std::min<uint64_t>(size, content_.size() - offset_);
    return rocksdb::IOStatus::OK();
  }

 private:
  const std::string content_;
  size_t offset_ = 0;
};

class TornManifestFileSystem final : public rocksdb::FileSystemWrapper {
 public:
  explicit TornManifestFileSystem(const std::shared_ptr<rocksdb::FileSystem>& base) : FileSystemWrapper(base) {}

  const char* Name() const override { return "OrreryTornManifest"; }

  rocksdb::IOStatus NewSequentialFile(const std::string& path, const rocksdb::FileOptions& options,
                                      std::unique_ptr<rocksdb::FSSequentialFile>* file,
                                      rocksdb::IODebugContext* debug) override {
    if (!ManifestNumberOf(path)) return target()->NewSequentialFile(path, options, file, debug);
    std::string content;
    rocksdb::IOStatus status = rocksdb::ReadFileToString(target(), path, &content);
    if (!status.ok()) return status;
    content.resize(ManifestBytesBeforeTornEnd(content));
    *file = std::make_unique<ManifestInMemory>(std::move(content));
    return status;
  }
};

}  // namespace

std::shared_ptr<rocksdb::FileSystem> HideTornManifestEnds(const std::shared_ptr<rocksdb::FileSystem>& base) {
  return std::make_shared<TornManifestFileSystem>(base);
}

}  // namespace orrery
