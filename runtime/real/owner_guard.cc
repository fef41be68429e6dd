#include "runtime/real/owner_guard.h"

#include <dirent.h>
#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <memory>

#include "runtime/real/file_descriptor.h"
#include "runtime/real/posix_error.h"

namespace orrery {

Result<OwnerGuard> OwnerGuard::Take(const std::string& directory, Writers writers, const std::string& witness) {
  struct stat found = {};
  // Whoever opens a directory that cannot be examined reports why.
  if (directory.empty() ||
      (::stat((directory + "/" + witness).c_str(), &found) != 0 && ::stat(directory.c_str(), &found) != 0)) {
    return OwnerGuard(directory, {});
  }
  const uid_t caller = ::geteuid();
  const bool involves_root = caller == 0 || found.st_uid == 0;
  if (caller != found.st_uid && writers != Writers::kAnybody && (writers == Writers::kOwner || !involves_root)) {
    return Status(StatusCode::kWrongTarget, "the data belongs to user " + std::to_string(found.st_uid) +
                                                ", who must own the new files: run the command as that user");
  }
  return OwnerGuard(directory, caller == 0 ? Account{.user = found.st_uid, .group = found.st_gid} : Account());
}

// The times of files come from a coarser clock.
OwnerGuard::OwnerGuard(std::string directory, Account heir)
    : directory_(std::move(directory)), heir_(heir), since_(std::time(nullptr) - 2) {}

OwnerGuard::~OwnerGuard() {
  HandOver(directory_).IgnoreError();
}

Status OwnerGuard::HandOver(const std::string& folder) const {
  if (heir_.user == 0) return Status::Ok();
  const FileDescriptor top(::open(folder.c_str(), O_PATH | O_DIRECTORY | O_CLOEXEC));
  struct stat found = {};
  if (!top.valid() || ::fstat(top.get(), &found) != 0) return PosixError("cannot open", folder, errno);
  return HandOverBelow(top.get(), found.st_dev, folder);
}

/// The owner controls the names here, so it works on descriptors, and no link of either kind counts.
Status OwnerGuard::HandOverBelow(int folder, dev_t device, const std::string& path) const {
  const int listed = ::openat(folder, ".", O_RDONLY | O_DIRECTORY | O_CLOEXEC);
  const std::unique_ptr<DIR, int (*)(DIR*)> entries(listed < 0 ? nullptr : ::fdopendir(listed), &::closedir);
  if (entries == nullptr) return PosixError("cannot list", path, errno);
  Status first_error;
  const auto note = [&first_error](const Status& status) {
    if (first_error.ok()) first_error = status;
  };
  while (const dirent* entry = ::readdir(entries.get())) {  // NOLINT(concurrency-mt-unsafe): the stream is our own.
    const std::string_view name = entry->d_name;
    if (name == "." || name == ".." || name == "lost+found") continue;
    const FileDescriptor file(::openat(folder, entry->d_name, O_PATH | O_NOFOLLOW | O_CLOEXEC));
    struct stat found = {};
    if (!file.valid() || ::fstat(file.get(), &found) != 0 || found.st_dev != device) continue;
    const std::string inner = (path + "/").append(name);
    if (S_ISDIR(found.st_mode)) note(HandOverBelow(file.get(), device, inner));
    if (found.st_uid != 0 || found.st_mtime < since_) continue;
    if (!S_ISDIR(found.st_mode) && (!S_ISREG(found.st_mode) || found.st_nlink != 1)) continue;
    if (::fchownat(file.get(), "", heir_.user, heir_.group, AT_EMPTY_PATH) != 0) {
      note(PosixError("cannot change the owner of", inner, errno));
    }
  }
  return first_error;
}

}  // namespace orrery
