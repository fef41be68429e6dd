#include "storage/rocks/compaction_guard.h"

#include <rocksdb/env.h>
#include <rocksdb/file_system.h>

#include <algorithm>

#include "storage/rocks/file_system_env.h"

namespace orrery {
namespace {

/// More than can run at once.
constexpr size_t kGuardedJobsMax = 128;

/// The subcode tells it from the errors of the disk: only an SstFileManager with a limit, which we lack, would use it.
rocksdb::IOStatus NoSpaceForCompaction() {
  return rocksdb::status_to_io_status(rocksdb::Status::SpaceLimit("the compaction would fill the disk"));
}

}  // namespace

class CompactionGuard::File final : public rocksdb::FSWritableFileOwnerWrapper {
 public:
  File(std::unique_ptr<rocksdb::FSWritableFile>&& file, CompactionGuard& guard, std::shared_ptr<Job> job)
      : FSWritableFileOwnerWrapper(std::move(file)), guard_(guard), job_(std::move(job)) {}

  rocksdb::IOStatus Append(const rocksdb::Slice& data, const rocksdb::IOOptions& options,
                           rocksdb::IODebugContext* debug) override {
    return guard_.Admit(*job_, data.size()) ? target()->Append(data, options, debug) : NoSpaceForCompaction();
  }
  rocksdb::IOStatus Append(const rocksdb::Slice& data, const rocksdb::IOOptions& options,
                           const rocksdb::DataVerificationInfo& /*checksum*/, rocksdb::IODebugContext* debug) override {
    return Append(data, options, debug);
  }
  /// Else RocksDB would allocate a whole table's size before the first append.
  void SetPreallocationBlockSize(size_t /*bytes*/) override {}

 private:
  CompactionGuard& guard_;
  const std::shared_ptr<Job> job_;
};

class CompactionGuard::FileSystem final : public rocksdb::FileSystemWrapper {
 public:
  FileSystem(const std::shared_ptr<rocksdb::FileSystem>& base, CompactionGuard& guard)
      : FileSystemWrapper(base), guard_(guard) {}

  const char* Name() const override { return "OrreryCompactionGuard"; }

  rocksdb::IOStatus NewWritableFile(const std::string& path, const rocksdb::FileOptions& options,
                                    std::unique_ptr<rocksdb::FSWritableFile>* file,
                                    rocksdb::IODebugContext* debug) override {
    std::shared_ptr<Job> job = guard_.TakeJobOf(path);
    rocksdb::IOStatus status = target()->NewWritableFile(path, options, file, debug);
    if (status.ok() && job != nullptr) *file = std::make_unique<File>(std::move(*file), guard_, std::move(job));
    return status;
  }

 private:
  CompactionGuard& guard_;
};

std::unique_ptr<rocksdb::Env> CompactionGuard::Wrap(rocksdb::Env* base) {
  return std::make_unique<FileSystemEnv>(base, std::make_shared<FileSystem>(base->GetFileSystem(), *this));
}

void CompactionGuard::OnTableFileCreationStarted(const rocksdb::TableFileCreationBriefInfo& info) {
  if (info.reason == rocksdb::TableFileCreationReason::kCompaction) Announce(info.file_path, info.job_id);
}

void CompactionGuard::OnBlobFileCreationStarted(const rocksdb::BlobFileCreationBriefInfo& info) {
  if (info.reason == rocksdb::BlobFileCreationReason::kCompaction) Announce(info.file_path, info.job_id);
}

void CompactionGuard::OnBackgroundError(rocksdb::BackgroundErrorReason reason, rocksdb::Status* error) {
  if (reason != rocksdb::BackgroundErrorReason::kCompaction || !IsStop(*error)) return;
  if (error->IsCorruption()) {
    const std::lock_guard<std::mutex> lock(mutex_);
    if (damage_.ok()) damage_ = *error;
    ++stops_;
  }
  *error = rocksdb::Status::OK();
}

rocksdb::Status CompactionGuard::damage() const {
  const std::lock_guard<std::mutex> lock(mutex_);
  return damage_;
}

void CompactionGuard::Announce(const std::string& path, int job_id) {
  const std::lock_guard<std::mutex> lock(mutex_);
  std::shared_ptr<Job>& job = jobs_[job_id];
  if (job == nullptr) job = std::make_shared<Job>();
  announced_[path] = job;
  if (jobs_.size() > kGuardedJobsMax) jobs_.erase(jobs_.begin());
}

std::shared_ptr<CompactionGuard::Job> CompactionGuard::TakeJobOf(const std::string& path) {
  const std::lock_guard<std::mutex> lock(mutex_);
  auto entry = announced_.extract(path);
  return entry.empty() ? nullptr : std::move(entry.mapped());
}

bool CompactionGuard::Admit(Job& job, size_t bytes) {
  const uint64_t written = job.written += bytes;
  if (!job.stopped && disk_.FreeBytes().value_or(UINT64_MAX) >= bytes + std::min(spare_bytes_, written)) return true;
  if (!job.stopped.exchange(true)) ++stops_;
  return false;
}

}  // namespace orrery
