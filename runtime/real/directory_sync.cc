#include "runtime/real/directory_sync.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <filesystem>

#include "runtime/real/file_descriptor.h"
#include "runtime/real/posix_error.h"

namespace orrery {

Status SyncParentDirectories(const std::string& directory) {
  struct stat own {};
  if (::stat(directory.c_str(), &own) != 0) return PosixError("stat", directory, errno);
  std::error_code unresolved;  // A relative path can work although a directory above may not be searched.
  std::filesystem::path path = std::filesystem::canonical(directory, unresolved);
  if (unresolved) path = directory;
  while (path.has_relative_path()) {
    path = path.parent_path();
    const FileDescriptor parent(::open(path.empty() ? "." : path.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
    if (!parent.valid() && (errno == EACCES || errno == EPERM)) continue;
    struct stat found {};
    if (!parent.valid() || ::fstat(parent.get(), &found) != 0)
      return PosixError("open directory", path.native(), errno);
    if (found.st_dev != own.st_dev) break;
    if (::fsync(parent.get()) != 0 && errno != EINVAL && errno != EROFS) {
      return PosixError("sync directory", path.native(), errno);
    }
  }
  return Status::Ok();
}

}  // namespace orrery
