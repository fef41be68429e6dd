#include "client/backup/stores/directory_store.h"

#include <fcntl.h>
#include <sys/file.h>
#include <sys/stat.h>

#include <cerrno>
#include <optional>

#include "client/backup/disk_object_store.h"
#include "runtime/real/owner_guard.h"
#include "runtime/real/posix_error.h"
#include "runtime/real/real_disk.h"

namespace orrery::backup {
namespace {

/// Owns what a store on a real directory needs.
class DirectoryStore final : public ObjectStore {
 public:
  DirectoryStore(const std::string& path, FileDescriptor lock, std::optional<OwnerGuard> owner)
      : lock_(std::move(lock)), owner_(std::move(owner)), disk_(path, &ended_), files_(NewDiskObjectStore(disk_, "")) {}

  Status Put(std::string_view name, ByteView content) override { return files_->Put(name, content); }
  Result<Bytes> Get(std::string_view name, size_t bytes_max) override { return files_->Get(name, bytes_max); }
  Result<std::vector<ObjectInfo>> List(std::string_view folder) override { return files_->List(folder); }
  Status Remove(std::string_view name) override { return files_->Remove(name); }
  std::string Describe() const override { return disk_.root(); }

 private:
  FileDescriptor lock_;
  std::optional<OwnerGuard> owner_;  ///< Of a writer.
  const std::atomic<bool> ended_ = false;
  RealDisk disk_;
  std::unique_ptr<ObjectStore> files_;
};

FileDescriptor OpenDirectory(const std::filesystem::path& path) {
  return FileDescriptor(::open(path.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
}

}  // namespace

Status MakePrivateDirectories(const std::filesystem::path& path) {
  std::filesystem::path made;
  for (const std::filesystem::path& segment : path) {
    const std::filesystem::path parent = made.empty() ? "." : made;
    made /= segment;
    if (::faccessat(AT_FDCWD, made.c_str(), F_OK, AT_EACCESS) == 0) continue;
    if (::mkdir(made.c_str(), 0700) != 0) {
      if (errno == EEXIST || errno == ENOTDIR) continue;
      return PosixError("cannot create the directory", made.native(), errno);
    }
    const FileDescriptor fd = OpenDirectory(parent);  // Fails in a directory that may be written but not read.
    if (fd.valid() && ::fsync(fd.get()) != 0) return PosixError("cannot sync the directory", parent.native(), errno);
  }
  return Status::Ok();
}

Result<std::unique_ptr<ObjectStore>> OpenDirectoryStore(const std::string& path, DirectoryUse use) {
  const bool writes = use != DirectoryUse::kRead;
  if (writes) ORRERY_RETURN_IF_ERROR(MakePrivateDirectories(path));
  FileDescriptor directory = OpenDirectory(path);
  if (!directory.valid()) {
    if (errno == ENOTDIR) return Status(StatusCode::kInvalidArgument, path + " is not a directory");
    return PosixError("cannot open the backup directory", path, errno);
  }
  if (::faccessat(AT_FDCWD, path.c_str(), writes ? W_OK | X_OK : X_OK, AT_EACCESS) != 0) {
    return PosixError(writes ? "cannot write to the backup directory" : "cannot read the backup directory", path,
                      errno);
  }
  if (use == DirectoryUse::kWrite && ::flock(directory.get(), LOCK_EX | LOCK_NB) != 0) {
    if (errno != EWOULDBLOCK) return PosixError("cannot lock the backup directory", path, errno);
    return Status(StatusCode::kConflict, "the backup directory " + path + " is in use by another writer");
  }
  std::optional<OwnerGuard> owner;
  if (writes) {
    ORRERY_ASSIGN_OR_RETURN(OwnerGuard taken, OwnerGuard::Take(path, OwnerGuard::Writers::kAnybody));
    owner.emplace(std::move(taken));
  }
  return std::unique_ptr<ObjectStore>(std::make_unique<DirectoryStore>(path, std::move(directory), std::move(owner)));
}

}  // namespace orrery::backup
