#include "server/offline/inspection/reader_lock.h"

#include <fcntl.h>
#include <sys/file.h>

#include <array>
#include <cerrno>

#include "runtime/real/posix_error.h"

namespace orrery::inspect {
namespace {

constexpr char kProcessLockName[] = "process.lock";
constexpr char kEngineLockName[] = "engine/LOCK";

FileDescriptor OpenToRead(const std::string& path) {
  return FileDescriptor(::open(path.c_str(), O_RDONLY | O_CLOEXEC | O_NONBLOCK));
}

Status InUseBy(const std::string& holder) {
  return Status(StatusCode::kAlreadyExists, "the directory is in use by " + holder + ": stop it first");
}

/// The counterpart of DirectoryLock::Take.
Status ShareProcessLock(const FileDescriptor& file) {
  if (::flock(file.get(), LOCK_SH | LOCK_NB) == 0) return Status::Ok();
  if (errno != EWOULDBLOCK) return PosixError("lock", kProcessLockName, errno);
  std::array<char, 32> pid = {};
  const ssize_t got = ::pread(file.get(), pid.data(), pid.size(), 0);
  return InUseBy(got > 0 ? "process " + std::string(pid.data(), static_cast<size_t>(got)) : "another process");
}

/// RocksDB takes a record lock.
Status ShareEngineLock(const FileDescriptor& file) {
  struct flock whole = {};
  whole.l_type = F_RDLCK;
  whole.l_whence = SEEK_SET;
  if (::fcntl(file.get(), F_OFD_SETLK, &whole) == 0) return Status::Ok();
  return errno == EAGAIN || errno == EACCES ? InUseBy("another process") : PosixError("lock", kEngineLockName, errno);
}

}  // namespace

Result<ReaderLock> ReaderLock::Take(const std::string& directory) {
  ReaderLock lock(directory);
  lock.process_ = OpenToRead(directory + "/" + kProcessLockName);
  const int open_error = errno;
  if (lock.process_.valid()) ORRERY_RETURN_IF_ERROR(ShareProcessLock(lock.process_));
  lock.engine_ = OpenToRead(directory + "/" + kEngineLockName);
  if (lock.engine_.valid()) ORRERY_RETURN_IF_ERROR(ShareEngineLock(lock.engine_));
  if (lock.process_.valid() || lock.engine_.valid() || open_error == ENOENT) return lock;
  return PosixError("open", kProcessLockName, open_error);
}

Status ReaderLock::CheckUndisturbed() const {
  if (process_.valid() || engine_.valid()) return Status::Ok();
  // Every writer creates this file before it changes anything.
  if (::access((directory_ + "/" + kProcessLockName).c_str(), F_OK) != 0) return Status::Ok();
  return Status(StatusCode::kAlreadyExists,
                "another process began to use the directory meanwhile: discard what was printed");
}

}  // namespace orrery::inspect
