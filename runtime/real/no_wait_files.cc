#include "runtime/real/no_wait_files.h"

#include <fcntl.h>
#include <rocksdb/file_system.h>
#include <sys/uio.h>
#include <unistd.h>

#include <cerrno>
#include <string>
#include <system_error>
#include <utility>

#include "runtime/no_wait_reads.h"
#include "runtime/real/file_descriptor.h"

namespace orrery {
namespace {

/// RocksDB's own way to pass a limit to a file, ReadOptions::io_timeout, reaches neither blob files nor readahead.
thread_local NoWaitReads* no_wait_reads_of_thread = nullptr;

rocksdb::IOStatus RefuseToWait() {
  no_wait_reads_of_thread->NoteRefused();
  return rocksdb::IOStatus::IOError("the read would wait for the disk");
}

rocksdb::IOStatus FailureOfFile(const char* what, const std::string& path, int error_number) {
  const std::string subject = what + path;
  const std::string why = std::generic_category().message(error_number);
  return error_number == ENOENT ? rocksdb::IOStatus::PathNotFound(subject, why)
                                : rocksdb::IOStatus::IOError(subject, why);
}

/// It replaces RocksDB's file, which hides its descriptor, so that a table still needs only one.
class NoWaitFile final : public rocksdb::FSRandomAccessFile {
 public:
  NoWaitFile(FileDescriptor file, std::string path) : file_(std::move(file)), path_(std::move(path)) {}

  rocksdb::IOStatus Read(uint64_t offset, size_t bytes, const rocksdb::IOOptions& /*options*/, rocksdb::Slice* result,
                         char* scratch, rocksdb::IODebugContext* /*debug*/) const override {
    *result = rocksdb::Slice(scratch, 0);
    if (no_wait_reads_of_thread != nullptr) {
      const iovec whole{.iov_base = scratch, .iov_len = bytes};
      // A short read says nothing about the end of the file, and an error is judged by the read that may wait.
      if (!no_wait_reads_of_thread->Allows(bytes) ||
          ::preadv2(file_.get(), &whole, 1, static_cast<off_t>(offset), RWF_NOWAIT) != static_cast<ssize_t>(bytes)) {
        return RefuseToWait();
      }
      no_wait_reads_of_thread->NoteServed(bytes);
      *result = rocksdb::Slice(scratch, bytes);
      return rocksdb::IOStatus::OK();
    }
    size_t done = 0;
    while (done < bytes) {
      const ssize_t got = ::pread(file_.get(), scratch + done, bytes - done, static_cast<off_t>(offset + done));
      if (got == 0) break;
      if (got < 0 && errno != EINTR) return FailureOfFile("While reading ", path_, errno);
      if (got > 0) done += static_cast<size_t>(got);
    }
    *result = rocksdb::Slice(scratch, done);
    return rocksdb::IOStatus::OK();
  }

  /// Only a hint, so a failure is left to the read. The call may wait for the file system's own blocks.
  rocksdb::IOStatus Prefetch(uint64_t offset, size_t bytes, const rocksdb::IOOptions& /*options*/,
                             rocksdb::IODebugContext* /*debug*/) override {
    if (no_wait_reads_of_thread == nullptr) ::readahead(file_.get(), static_cast<off_t>(offset), bytes);
    return rocksdb::IOStatus::OK();
  }

  void Hint(AccessPattern pattern) override { ::posix_fadvise(file_.get(), 0, 0, AdviceFor(pattern)); }

 private:
  static int AdviceFor(AccessPattern pattern) {
    switch (pattern) {
      case kRandom: return POSIX_FADV_RANDOM;
      case kSequential: return POSIX_FADV_SEQUENTIAL;
      case kWillNeed: return POSIX_FADV_WILLNEED;
      case kWontNeed: return POSIX_FADV_DONTNEED;
      default: return POSIX_FADV_NORMAL;
    }
  }

  const FileDescriptor file_;
  const std::string path_;
};

class NoWaitFileSystem final : public rocksdb::FileSystemWrapper {
 public:
  NoWaitFileSystem() : FileSystemWrapper(rocksdb::FileSystem::Default()) {}
  const char* Name() const override { return "OrreryNoWait"; }

  rocksdb::IOStatus NewRandomAccessFile(const std::string& path, const rocksdb::FileOptions& /*options*/,
                                        std::unique_ptr<rocksdb::FSRandomAccessFile>* file,
                                        rocksdb::IODebugContext* /*debug*/) override {
    if (no_wait_reads_of_thread != nullptr) return RefuseToWait();
    int opened = -1;
    do {
      opened = ::open(path.c_str(), O_RDONLY | O_CLOEXEC);
    } while (opened < 0 && errno == EINTR);
    if (opened < 0) return FailureOfFile("While open a file for random read: ", path, errno);
    *file = std::make_unique<NoWaitFile>(FileDescriptor(opened), path);
    return rocksdb::IOStatus::OK();
  }
};

}  // namespace

std::shared_ptr<rocksdb::FileSystem> NewNoWaitFileSystem() {
  return std::make_shared<NoWaitFileSystem>();
}

void SetNoWaitReadsOfThread(NoWaitReads* reads) {
  no_wait_reads_of_thread = reads;
}

}  // namespace orrery
