#include "server/offline/inspection/stopped_directory.h"

#include <algorithm>
#include <filesystem>

#include "embedded/folder.h"
#include "runtime/real/os_encryption.h"
#include "storage/offline/read_only_env.h"
#include "storage/rocks/manifest.h"

namespace orrery::inspect {
namespace {

/// A quarantine has no key record of its own, which no rotation would reach. Only reads.
class DiskWithKeyRecord final : public Disk {
 public:
  DiskWithKeyRecord(RealDisk& files, const std::atomic<bool>* refuses_changes)
      : files_(files), store_(StoreOf(files.root()), refuses_changes) {}

  Result<std::unique_ptr<File>> Open(std::string_view path, OpenMode mode) override {
    return (path == encryption::kKeyRecordName ? store_ : files_).Open(path, mode);
  }
  Status Rename(std::string_view from, std::string_view to) override { return files_.Rename(from, to); }
  Status Remove(std::string_view path) override { return files_.Remove(path); }
  Status MakeDirectory(std::string_view path) override { return files_.MakeDirectory(path); }
  Status SyncDirectory(std::string_view path) override { return files_.SyncDirectory(path); }
  Result<std::vector<std::string>> List(std::string_view path) override { return files_.List(path); }
  Result<bool> Exists(std::string_view path) override { return files_.Exists(path); }
  std::optional<uint64_t> FreeBytes() override { return files_.FreeBytes(); }
  uint64_t UsedBytes() override { return files_.UsedBytes(); }

 private:
  static std::string StoreOf(const std::string& path) {
    std::error_code error;
    const std::filesystem::path real = std::filesystem::canonical(path, error);
    const bool has_own = std::filesystem::exists(real / encryption::kKeyRecordName, error);
    return !has_own && real.filename().native().starts_with("damaged-") ? real.parent_path().native() : path;
  }

  RealDisk& files_;
  RealDisk store_;
};

}  // namespace

Result<std::unique_ptr<StoppedDirectory>> StoppedDirectory::Open(const std::string& path, encryption::Options keys) {
  std::error_code error;
  if (!std::filesystem::is_directory(path, error)) {
    const bool is_denied = error == std::errc::permission_denied;
    return Status(is_denied ? StatusCode::kIoError : StatusCode::kInvalidArgument,
                  error ? error.message() : "not a directory");
  }
  keys.allows_plain = true;
  std::unique_ptr<StoppedDirectory> directory(new StoppedDirectory(path, std::move(keys)));
  ORRERY_RETURN_IF_ERROR(directory->Load());
  return directory;
}

Status StoppedDirectory::Load() {
  ORRERY_ASSIGN_OR_RETURN(lock_, ReaderLock::Take(path()));
  with_key_record_ = std::make_unique<DiskWithKeyRecord>(disk_, &refuses_changes_);
  ORRERY_ASSIGN_OR_RETURN(decrypted_, encryption::EncryptedDisk::Unlock(*with_key_record_, keys_));
  ORRERY_ASSIGN_OR_RETURN(const std::optional<StoreIdent> ident, ReadStoreIdent(disk()));
  if (!ident) return ExplainMissingIdent();
  ident_ = *ident;
  is_embedded_ = embedded::CheckFolder(disk(), false).ok();
  ORRERY_ASSIGN_OR_RETURN(const bool was_created, disk().Exists("engine.created"));
  ORRERY_ASSIGN_OR_RETURN(const bool has_engine, disk().Exists("engine/CURRENT"));
  const Status format = offline::CheckDataFormatReadOnly(path());
  // A manifest that is cut short can look like that of an earlier format. Whoever reads on is told of the damage.
  if (!format.ok() && (!has_engine || CheckManifest(disk()).ok())) return format;
  if (was_created || has_engine) return Status::Ok();
  return Status(StatusCode::kInvalidArgument, "the directory holds no data: its first start did not finish");
}

Status StoppedDirectory::ExplainMissingIdent() {
  ORRERY_ASSIGN_OR_RETURN(const std::vector<std::string> names, disk().List("."));
  const auto has = [&](std::string_view name) { return std::ranges::find(names, name) != names.end(); };
  if (has("engine.created")) {
    return Status(StatusCode::kCorruption, "the directory holds data but no " + std::string(kStoreIdentFile));
  }
  if (embedded::CheckFolder(disk(), true).ok()) return Status(StatusCode::kInvalidArgument, "the directory is empty");
  std::string message = "not a data directory: there is no " + std::string(kStoreIdentFile) + " file";
  if (has("cluster.toml")) message += ". It holds a cluster file: name the directory of one store, such as store-1";
  if (has("CURRENT")) message += ". If this is the engine/ of a store, name the directory above it";
  return Status(StatusCode::kInvalidArgument, message);
}

RealOptions StoppedDirectory::ProcessOptions() const {
  return {.cluster = ClusterId(1),
          .node = NodeId(1),
          .data_directory = path(),
          .log = {.level = LogLevel::kError},
          .encryption = encryption::LeavingAsItIs(path(), keys_)};
}

}  // namespace orrery::inspect
