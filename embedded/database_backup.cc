#include "embedded/database_backup.h"

#include <fcntl.h>
#include <sys/file.h>
#include <sys/stat.h>

#include <algorithm>
#include <cerrno>
#include <filesystem>

#include "client/backup/encrypted_store.h"
#include "client/backup/stores/directory_store.h"
#include "embedded/database_path.h"
#include "runtime/real/file_descriptor.h"
#include "runtime/real/os_encryption.h"
#include "runtime/real/owner_guard.h"
#include "runtime/real/posix_error.h"
#include "runtime/real/real_process.h"
#include "storage/store_ident.h"

namespace orrery::embedded {
namespace {

namespace fs = std::filesystem;

/// Every block is read or written once.
constexpr uint64_t kCopyCacheBytes = uint64_t{8} << 20;

/// Absolute, without links and without a trailing slash. It need not exist.
fs::path Resolved(const std::string& path) {
  std::error_code error;
  const fs::path absolute = fs::absolute(path, error);
  fs::path resolved = fs::weakly_canonical(absolute, error);
  if (error) resolved = absolute.lexically_normal();
  return resolved.has_filename() ? resolved : resolved.parent_path();
}

Status CheckPathText(const std::string& path, const std::string& what) {
  if (path.empty()) return {StatusCode::kInvalidArgument, "the path of the " + what + " is empty"};
  if (path.find('\0') == std::string::npos) return Status::Ok();
  return {StatusCode::kInvalidArgument, "the path " + Printable(path, path.size()) + " contains a NUL byte"};
}

Result<std::unique_ptr<RealProcess>> NewProcess(const std::string& directory, const encryption::Options& keys,
                                                Signals signals) {
  RealOptions options{.cluster = ClusterId(1), .node = NodeId(1), .data_directory = directory, .encryption = keys};
  options.log.level = LogLevel::kError;
  options.handle_signals = signals == Signals::kHandle;
  return RealProcess::Create(options);
}

FileDescriptor OpenFolder(const fs::path& path) {
  return FileDescriptor(::open(path.c_str(), O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC));
}

Status TargetNotEmpty(const fs::path& target) {
  return {StatusCode::kAlreadyExists, "the target " + target.string() + " is not empty"};
}

Status CheckTarget(const fs::path& target) {
  struct stat own = {};
  if (::lstat(target.c_str(), &own) != 0) {
    return errno == ENOENT ? Status::Ok() : PosixError("cannot examine the target", target.native(), errno);
  }
  if (!S_ISDIR(own.st_mode)) return {StatusCode::kInvalidArgument, target.string() + " is not a directory"};
  struct stat parent = {};
  if (::stat(target.parent_path().c_str(), &parent) == 0 && parent.st_dev != own.st_dev) {
    return {StatusCode::kInvalidArgument, target.string() + " is a mount point: restore into a directory below it"};
  }
  std::error_code error;
  const bool is_empty = fs::is_empty(target, error);
  if (error) return PosixError("cannot list the target", target.native(), error.value());
  return is_empty ? Status::Ok() : TargetNotEmpty(target);
}

/// Creates or empties `staging`, and returns its lock.
Result<FileDescriptor> ClaimStaging(const fs::path& staging) {
  ORRERY_RETURN_IF_ERROR(backup::MakePrivateDirectories(staging));
  FileDescriptor lock = OpenFolder(staging);
  if (!lock.valid()) return PosixError("cannot open", staging.native(), errno);
  const Status in_use(StatusCode::kConflict, staging.string() + " is in use by another restore");
  if (::flock(lock.get(), LOCK_EX | LOCK_NB) != 0) {
    return errno == EWOULDBLOCK ? in_use : PosixError("cannot lock", staging.native(), errno);
  }
  // The previous holder may have renamed it before it let go.
  struct stat locked = {};
  struct stat named = {};
  if (::fstat(lock.get(), &locked) != 0 || ::stat(staging.c_str(), &named) != 0 || locked.st_ino != named.st_ino) {
    return in_use;
  }
  std::error_code error;
  for (fs::directory_iterator entry(staging, error); !error && entry != fs::directory_iterator();) {
    fs::remove_all(entry->path(), error);
    if (!error) entry.increment(error);
  }
  if (error) return PosixError("cannot empty", staging.native(), error.value());
  return lock;
}

Status FillStaging(const fs::path& staging, const encryption::Options& keys, Signals signals,
                   const std::function<Status(Core&)>& fill) {
  ORRERY_ASSIGN_OR_RETURN(const std::unique_ptr<RealProcess> process, NewProcess(staging, keys, signals));
  CoreOptions options;
  options.sync = false;
  options.retention = Duration::zero();
  options.engine.block_cache_bytes = kCopyCacheBytes;
  std::unique_ptr<Core> core;  // Outlives its fibers.
  return process->RunFiber([&](Runtime& runtime) -> Status {
    ORRERY_ASSIGN_OR_RETURN(core, Core::Open(runtime, options));
    return fill(*core);
  });
}

/// An empty directory at `target` passes its owner and its permissions on, as far as this process may.
Status Publish(const fs::path& staging, const FileDescriptor& folder, const fs::path& target) {
  if (struct stat old = {}; ::stat(target.c_str(), &old) == 0) {
    std::ignore = ::fchown(folder.get(), old.st_uid, old.st_gid);
    std::ignore = ::fchmod(folder.get(), old.st_mode & ALLPERMS);
  }
  if (::fsync(folder.get()) != 0) return PosixError("cannot sync", staging.native(), errno);
  if (::rename(staging.c_str(), target.c_str()) != 0) {
    if (errno == ENOTEMPTY || errno == EEXIST) return TargetNotEmpty(target);
    return PosixError("cannot move the restored database to", target.native(), errno);
  }
  const FileDescriptor parent = OpenFolder(target.parent_path());
  if (parent.valid() && ::fsync(parent.get()) != 0)
    return PosixError("cannot sync the parent of", target.native(), errno);
  return Status::Ok();
}

}  // namespace

std::string BackupSourceOf(const std::string& path) {
  return Resolved(path);
}

Status CheckBackupDirectory(const std::string& directory, const std::string& database_path) {
  ORRERY_RETURN_IF_ERROR(CheckPathText(directory, "backup directory"));
  ORRERY_RETURN_IF_ERROR(CheckPathText(database_path, "database"));
  const fs::path backups = Resolved(directory);
  const fs::path database = Resolved(database_path);
  if (std::mismatch(database.begin(), database.end(), backups.begin(), backups.end()).first != database.end()) {
    return Status::Ok();
  }
  return {StatusCode::kInvalidArgument,
          "the backup directory " + directory + " lies in the database's directory " + database_path};
}

Result<std::unique_ptr<backup::ObjectStore>> OpenBackupDirectory(const std::string& directory, bool writes,
                                                                 encryption::Options keys) {
  keys.allows_plain = !writes;
  ORRERY_ASSIGN_OR_RETURN(auto store, backup::OpenDirectoryStore(directory, writes ? backup::DirectoryUse::kWrite
                                                                                   : backup::DirectoryUse::kRead));
  return backup::UnlockStore(std::move(store), keys);
}

Status RunBesideDatabase(const std::function<Status(Runtime&)>& body) {
  ORRERY_ASSIGN_OR_RETURN(const std::unique_ptr<RealProcess> process, NewProcess("", {}, Signals::kLeave));
  return process->RunFiber(body);
}

Status WithClosedDatabase(const std::string& path, encryption::Options keys, Signals signals,
                          const std::function<Status(Runtime&, const Moment&)>& body) {
  keys = encryption::LeavingAsItIs(path, std::move(keys));
  ORRERY_RETURN_IF_ERROR(CheckDatabasePath(path, false, keys));
  ORRERY_ASSIGN_OR_RETURN(const OwnerGuard owner,
                          OwnerGuard::Take(path, OwnerGuard::Writers::kOwnerOrRoot, kStoreIdentFile));
  ORRERY_ASSIGN_OR_RETURN(const std::unique_ptr<RealProcess> process, NewProcess(path, keys, signals));
  EngineOptions options;
  options.block_cache_bytes = kCopyCacheBytes;
  Moment moment;  // The engine outlives its fibers.
  return process->RunFiber([&](Runtime& runtime) -> Status {
    Result<Moment> opened = OpenForBackup(runtime, options);
    ORRERY_RETURN_IF_ERROR(opened.status().Wrap(path));
    moment = *std::move(opened);
    return body(runtime, moment);
  });
}

Status BuildDatabase(const std::string& path, const encryption::Options& keys, Signals signals,
                     const std::function<Status(Core&)>& fill) {
  ORRERY_RETURN_IF_ERROR(CheckPathText(path, "database"));
  const fs::path target = Resolved(path);
  ORRERY_RETURN_IF_ERROR(CheckTarget(target));
  ORRERY_ASSIGN_OR_RETURN(const OwnerGuard owner, OwnerGuard::Take(target, OwnerGuard::Writers::kOwnerOrRoot));
  const fs::path staging = target.parent_path() / ("." + target.filename().string() + ".orrery-restore");
  ORRERY_ASSIGN_OR_RETURN(const FileDescriptor lock, ClaimStaging(staging));
  Status status = FillStaging(staging, keys, signals, fill);
  if (status.ok()) status = owner.HandOver(staging);
  if (status.ok()) status = Publish(staging, lock, target);
  if (!status.ok()) {
    std::error_code left_for_the_next_call;
    fs::remove_all(staging, left_for_the_next_call);
  }
  return status;
}

}  // namespace orrery::embedded
