#include "runtime/encryption/encrypted_env.h"

#include <rocksdb/env.h>
#include <rocksdb/file_system.h>

#include <algorithm>
#include <cstring>
#include <string>
#include <utility>

namespace orrery::encryption {
namespace {

using rocksdb::FileOptions;
using rocksdb::IODebugContext;
using rocksdb::IOOptions;
using rocksdb::IOStatus;
using rocksdb::Slice;
using Path = const std::string&;

IOStatus WouldRewrite() {
  return IOStatus::NotSupported("an encrypted file is written only once");
}

/// Decrypts what was read from `offset` into `scratch`. A file without a key has no content.
void DecryptRead(const std::optional<Key>& key, uint64_t offset, Slice* result, char* scratch) {
  if (key) key->ApplyKeystream(offset, {result->data(), result->size()}, scratch);
  *result = Slice(scratch, key ? result->size() : 0);
}

class RandomReader final : public rocksdb::FSRandomAccessFile {
 public:
  RandomReader(std::unique_ptr<rocksdb::FSRandomAccessFile> below, std::optional<Key> key)
      : below_(std::move(below)), key_(std::move(key)) {}

  IOStatus Read(uint64_t offset, size_t size, const IOOptions& options, Slice* result, char* scratch,
                IODebugContext* debug) const override {
    IOStatus status = below_->Read(kHeaderBytes + offset, size, options, result, scratch, debug);
    if (status.ok()) DecryptRead(key_, offset, result, scratch);
    return status;
  }
  IOStatus Prefetch(uint64_t offset, size_t size, const IOOptions& options, IODebugContext* debug) override {
    return below_->Prefetch(kHeaderBytes + offset, size, options, debug);
  }
  void Hint(AccessPattern pattern) override { below_->Hint(pattern); }

 private:
  const std::unique_ptr<rocksdb::FSRandomAccessFile> below_;
  const std::optional<Key> key_;
};

class SequentialReader final : public rocksdb::FSSequentialFile {
 public:
  explicit SequentialReader(std::unique_ptr<rocksdb::FSRandomAccessFile> file) : file_(std::move(file)) {}

  IOStatus Read(size_t size, const IOOptions& options, Slice* result, char* scratch, IODebugContext* debug) override {
    IOStatus status = file_->Read(offset_, size, options, result, scratch, debug);
    if (status.ok()) offset_ += result->size();
    return status;
  }
  IOStatus Skip(uint64_t size) override {
    offset_ += size;
    return IOStatus::OK();
  }

 private:
  const std::unique_ptr<rocksdb::FSRandomAccessFile> file_;
  uint64_t offset_ = 0;
};

class Appender final : public rocksdb::FSWritableFile {
 public:
  /// Without a key it appends nothing.
  Appender(std::unique_ptr<rocksdb::FSWritableFile> below, const FileOptions& options, std::optional<Key> key)
      : FSWritableFile(options), below_(std::move(below)), key_(std::move(key)) {}

  using rocksdb::FSWritableFile::Append;
  IOStatus Append(const Slice& data, const IOOptions& options, IODebugContext* debug) override {
    if (!failure_.ok()) return failure_;  // Part of that write may be in the file.
    if (!key_) return WouldRewrite();
    if (buffer_.size() < data.size()) buffer_.resize(data.size());
    key_->ApplyKeystream(offset_, {data.data(), data.size()}, buffer_.data());
    offset_ += data.size();
    return failure_ = below_->Append(Slice(buffer_.data(), data.size()), options, debug);
  }
  IOStatus Truncate(uint64_t size, const IOOptions& options, IODebugContext* debug) override {
    if (size != offset_) key_.reset();
    return below_->Truncate(size == 0 && !key_ ? 0 : kHeaderBytes + size, options, debug);
  }
  uint64_t GetFileSize(const IOOptions& options, IODebugContext* debug) override {
    return ContentBytes(below_->GetFileSize(options, debug));
  }
  IOStatus RangeSync(uint64_t offset, uint64_t size, const IOOptions& options, IODebugContext* debug) override {
    return below_->RangeSync(kHeaderBytes + offset, size, options, debug);
  }
  void PrepareWrite(size_t offset, size_t size, const IOOptions& options, IODebugContext* debug) override {
    below_->PrepareWrite(kHeaderBytes + offset, size, options, debug);
  }
  void SetPreallocationBlockSize(size_t size) override { below_->SetPreallocationBlockSize(size); }
  IOStatus Close(const IOOptions& options, IODebugContext* debug) override { return below_->Close(options, debug); }
  IOStatus Flush(const IOOptions& options, IODebugContext* debug) override { return below_->Flush(options, debug); }
  IOStatus Sync(const IOOptions& options, IODebugContext* debug) override { return below_->Sync(options, debug); }
  IOStatus Fsync(const IOOptions& options, IODebugContext* debug) override { return below_->Fsync(options, debug); }
  bool IsSyncThreadSafe() const override { return below_->IsSyncThreadSafe(); }

 private:
  const std::unique_ptr<rocksdb::FSWritableFile> below_;
  std::optional<Key> key_;
  uint64_t offset_ = 0;
  IOStatus failure_;
  Bytes buffer_;
};

class EncryptedFileSystem final : public rocksdb::FileSystemWrapper {
 public:
  using Writable = std::unique_ptr<rocksdb::FSWritableFile>;

  EncryptedFileSystem(const std::shared_ptr<rocksdb::FileSystem>& base, std::shared_ptr<const FileKeys> keys)
      : FileSystemWrapper(base), keys_(std::move(keys)) {}

  const char* Name() const override { return "OrreryEncrypted"; }

  IOStatus NewRandomAccessFile(Path path, const FileOptions& options,
                               std::unique_ptr<rocksdb::FSRandomAccessFile>* file, IODebugContext* debug) override {
    ORRERY_ASSERT(!options.use_direct_reads && !options.use_mmap_reads);
    std::unique_ptr<rocksdb::FSRandomAccessFile> below;
    IOStatus status = target()->NewRandomAccessFile(path, options, &below, debug);
    if (!status.ok()) return status;
    const Result<std::optional<Key>> key = keys_->KeyOf(path, [&](std::span<char> start) -> Result<size_t> {
      Slice read;
      status = below->Read(0, start.size(), options.io_options, &read, start.data(), debug);
      if (!status.ok()) return size_t{0};
      std::memmove(start.data(), read.data(), read.size());
      return read.size();
    });
    if (!status.ok()) return status;
    if (!key.ok()) return IOStatus::Corruption(std::string(key.status().message()));
    *file = std::make_unique<RandomReader>(std::move(below), *key);
    return status;
  }

  IOStatus NewSequentialFile(Path path, const FileOptions& options, std::unique_ptr<rocksdb::FSSequentialFile>* file,
                             IODebugContext* debug) override {
    std::unique_ptr<rocksdb::FSRandomAccessFile> reader;
    IOStatus status = NewRandomAccessFile(path, options, &reader, debug);
    if (status.ok()) *file = std::make_unique<SequentialReader>(std::move(reader));
    return status;
  }

  IOStatus NewWritableFile(Path path, const FileOptions& options, Writable* file, IODebugContext* debug) override {
    ORRERY_ASSERT(!options.use_direct_writes && !options.use_mmap_writes);
    const FileKeys::Header header = keys_->NewHeader();
    Writable below;
    IOStatus status = target()->NewWritableFile(path, options, &below, debug);
    if (status.ok()) status = below->Append(header.bytes, options.io_options, debug);
    if (status.ok() && NeedsDurableHeader(path)) status = below->Sync(options.io_options, debug);
    if (status.ok()) *file = std::make_unique<Appender>(std::move(below), options, header.key);
    return status;
  }

  IOStatus ReopenWritableFile(Path path, const FileOptions& options, Writable* file, IODebugContext* debug) override {
    Writable below;
    IOStatus status = target()->ReopenWritableFile(path, options, &below, debug);
    if (status.ok()) *file = std::make_unique<Appender>(std::move(below), options, std::nullopt);
    return status;
  }

  IOStatus GetFileSize(Path path, const IOOptions& options, uint64_t* size, IODebugContext* debug) override {
    IOStatus status = target()->GetFileSize(path, options, size, debug);
    if (status.ok()) *size = ContentBytes(*size);
    return status;
  }

  IOStatus GetChildrenFileAttributes(Path path, const IOOptions& options, std::vector<rocksdb::FileAttributes>* files,
                                     IODebugContext* debug) override {
    IOStatus status = target()->GetChildrenFileAttributes(path, options, files, debug);
    for (rocksdb::FileAttributes& file : *files) file.size_bytes = ContentBytes(file.size_bytes);
    return status;
  }

  IOStatus Truncate(Path, size_t, const IOOptions&, IODebugContext*) override { return WouldRewrite(); }
  IOStatus ReuseWritableFile(Path, Path, const FileOptions&, Writable*, IODebugContext*) override {
    return WouldRewrite();
  }
  IOStatus NewRandomRWFile(Path, const FileOptions&, std::unique_ptr<rocksdb::FSRandomRWFile>*,
                           IODebugContext*) override {
    return WouldRewrite();
  }

 private:
  const std::shared_ptr<const FileKeys> keys_;
};

/// RocksDB also calls the file functions of Env itself, which EnvWrapper would pass to its base.
class EncryptedEnv final : public rocksdb::EnvWrapper {
 public:
  using Options = const rocksdb::EnvOptions&;
  using Writable = std::unique_ptr<rocksdb::WritableFile>;

  EncryptedEnv(rocksdb::Env* base, const std::shared_ptr<rocksdb::FileSystem>& files)
      : EnvWrapper(base), files_(rocksdb::NewCompositeEnv(files)) {
    file_system_ = files;
  }

  const char* Name() const override { return file_system_->Name(); }

  rocksdb::Status NewSequentialFile(Path path, std::unique_ptr<rocksdb::SequentialFile>* file, Options as) override {
    return files_->NewSequentialFile(path, file, as);
  }
  rocksdb::Status NewRandomAccessFile(Path path, std::unique_ptr<rocksdb::RandomAccessFile>* file,
                                      Options as) override {
    return files_->NewRandomAccessFile(path, file, as);
  }
  rocksdb::Status NewWritableFile(Path path, Writable* file, Options as) override {
    return files_->NewWritableFile(path, file, as);
  }
  rocksdb::Status ReopenWritableFile(Path path, Writable* file, Options as) override {
    return files_->ReopenWritableFile(path, file, as);
  }
  rocksdb::Status GetFileSize(Path path, uint64_t* size) override { return files_->GetFileSize(path, size); }
  rocksdb::Status GetChildrenFileAttributes(Path path, std::vector<FileAttributes>* files) override {
    return files_->GetChildrenFileAttributes(path, files);
  }
  rocksdb::Status Truncate(Path, size_t) override { return WouldRewrite(); }
  rocksdb::Status ReuseWritableFile(Path, Path, Writable*, Options) override { return WouldRewrite(); }
  rocksdb::Status NewRandomRWFile(Path, std::unique_ptr<rocksdb::RandomRWFile>*, Options) override {
    return WouldRewrite();
  }

 private:
  const std::unique_ptr<rocksdb::Env> files_;
};

}  // namespace

std::shared_ptr<rocksdb::FileSystem> NewEncryptedFileSystem(const std::shared_ptr<rocksdb::FileSystem>& base,
                                                            std::shared_ptr<const FileKeys> keys) {
  return std::make_shared<EncryptedFileSystem>(base, std::move(keys));
}

std::unique_ptr<rocksdb::Env> NewEncryptedEnv(rocksdb::Env* base, std::shared_ptr<const FileKeys> keys) {
  return std::make_unique<EncryptedEnv>(base, NewEncryptedFileSystem(base->GetFileSystem(), std::move(keys)));
}

}  // namespace orrery::encryption
