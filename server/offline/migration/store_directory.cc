#include "server/offline/migration/store_directory.h"

#include <unistd.h>

#include <filesystem>

#include "runtime/encryption/master_keys.h"
#include "server/offline/migration/convert.h"

namespace orrery::migrate {
namespace {

namespace fs = std::filesystem;

constexpr char kPreparedMark[] = "PREPARED";
constexpr char kDecidedMark[] = "DECIDED";
constexpr char kMigratedMark[] = "MIGRATED";
constexpr char kEngineName[] = "engine";
constexpr char kCreatedName[] = "engine.created";
constexpr char kImportName[] = "engine.import";
constexpr size_t kMarkBytesMax = size_t{1} << 20;

std::string InScratch(const std::string& name) {
  return std::string(kMigrationFolder) + "/" + name;
}

std::string InBackup(const std::string& name) {
  return std::string(kFormat0Folder) + "/" + name;
}

Status CatchFileErrors(FunctionRef<void()> body) {
  try {
    body();
  } catch (const fs::filesystem_error& error) {
    const bool is_full = error.code() == std::errc::no_space_on_device;
    return Status(is_full ? StatusCode::kNoSpace : StatusCode::kIoError, error.what());
  }
  return Status::Ok();
}

void CopyLinkingTables(const fs::path& from, const fs::path& to) {
  if (fs::is_directory(from)) {
    fs::create_directories(to);
    for (const auto& entry : fs::directory_iterator(from)) CopyLinkingTables(entry, to / entry.path().filename());
  } else if (from.extension() != ".sst" || ::link(from.c_str(), to.c_str()) != 0) {
    fs::copy_file(from, to);
  }
}

}  // namespace

Result<std::unique_ptr<StoreDirectory>> StoreDirectory::Open(const std::string& path) {
  std::unique_ptr<StoreDirectory> directory(new StoreDirectory(path));
  ORRERY_RETURN_IF_ERROR(directory->Load());
  return directory;
}

Status StoreDirectory::Load() {
  if (disk_.Exists(encryption::kKeyRecordName).value_or(false)) {
    return Status(StatusCode::kInvalidArgument, "it is encrypted, so it is newer than anything that needs a migration");
  }
  ORRERY_ASSIGN_OR_RETURN(const std::optional<StoreIdent> ident, ReadStoreIdent(disk_));
  if (!ident) return Status(StatusCode::kInvalidArgument, "not the data directory of a store: there is no IDENT file");
  ident_ = *ident;
  if (DetectDataFormat(path()).value_or(DataFormat::kFormat0) != DataFormat::kCurrent) {
    ORRERY_ASSIGN_OR_RETURN(OwnerGuard owner,
                            OwnerGuard::Take(path(), OwnerGuard::Writers::kOwnerOrRoot, kStoreIdentFile));
    owner_.emplace(std::move(owner));
    ORRERY_ASSIGN_OR_RETURN(lock_, DirectoryLock::Take(path()));
    ORRERY_ASSIGN_OR_RETURN(format_, DetectDataFormat(path()));
  }
  const bool is_current = format_ == DataFormat::kCurrent;
  ORRERY_ASSIGN_OR_RETURN(decided_, ReadMark(is_current ? kMigratedMark : InScratch(kDecidedMark)));
  if (is_current) return Status::Ok();
  ORRERY_ASSIGN_OR_RETURN(prepared_, ReadMark(InScratch(kPreparedMark)));
  ORRERY_ASSIGN_OR_RETURN(const bool has_backup, disk_.Exists(InBackup(kEngineName)));
  if (!has_backup || (format_ == DataFormat::kSwitching && decided_)) return Status::Ok();
  return Status(StatusCode::kAlreadyExists, InBackup("") + " holds the backup of an earlier migration: move it away");
}

Result<std::optional<Baseline>> StoreDirectory::ReadMark(const std::string& name) {
  const Result<Bytes> bytes = disk_.ReadFile(name, kMarkBytesMax);
  if (bytes.code() == StatusCode::kNotFound) return std::optional<Baseline>();
  ORRERY_RETURN_IF_ERROR(bytes.status());
  Result<Baseline> baseline = DecodeBaseline(*bytes);
  if (!baseline.ok()) return baseline.status().Wrap(name);
  return std::optional(*std::move(baseline));
}

Status StoreDirectory::CopyOldEngine() {
  return CatchFileErrors([&] {
    const fs::path root = path();
    const fs::path copy = (root / InScratch(kOldEngineCopy)).parent_path();
    fs::remove_all(copy);
    for (const char* name : {kEngineName, kCreatedName, kImportName}) {
      if (fs::exists(root / name)) CopyLinkingTables(root / name, copy / name);
    }
  });
}

Status StoreDirectory::DiscardNewEngine() {
  prepared_.reset();
  for (const char* name : {kDecidedMark, kPreparedMark, kCreatedName, kEngineName}) {
    ORRERY_RETURN_IF_ERROR(CatchFileErrors([&] { fs::remove_all(fs::path(scratch()) / name); }));
  }
  return disk_.SyncDirectory(kMigrationFolder);
}

Status StoreDirectory::CopyNewEngineFrom(const StoreDirectory& source) {
  ORRERY_RETURN_IF_ERROR(
      CatchFileErrors([&] { fs::copy(fs::path(source.scratch()) / kEngineName, fs::path(scratch()) / kEngineName); }));
  const std::string engine = InScratch(kEngineName);
  ORRERY_ASSIGN_OR_RETURN(const std::vector<std::string> names, disk_.List(engine));
  for (const std::string& name : names) {
    ORRERY_ASSIGN_OR_RETURN(const auto file, disk_.Open((fs::path(engine) / name).string(), OpenMode::kCreate));
    ORRERY_RETURN_IF_ERROR(file->Sync());
  }
  ORRERY_RETURN_IF_ERROR(disk_.SyncDirectory(engine));
  return disk_.SyncDirectory(kMigrationFolder);
}

Status StoreDirectory::MarkPrepared(const Baseline& baseline) {
  ORRERY_RETURN_IF_ERROR(owner_->HandOver(path()));  // A later run does not write these files again.
  ORRERY_RETURN_IF_ERROR(disk_.WriteFileDurably(InScratch(kPreparedMark), EncodeBaseline(baseline)));
  prepared_ = baseline;
  return disk_.SyncDirectory(".");
}

Status StoreDirectory::MarkDecided() {
  ORRERY_ASSERT(prepared_.has_value());
  decided_ = prepared_;
  return disk_.WriteFileDurably(InScratch(kDecidedMark), EncodeBaseline(*decided_));
}

Status StoreDirectory::MoveToBackup(const std::string& name) {
  ORRERY_ASSIGN_OR_RETURN(const bool exists, disk_.Exists(name));
  ORRERY_ASSIGN_OR_RETURN(const bool moved, disk_.Exists(InBackup(name)));
  if (exists && !moved) ORRERY_RETURN_IF_ERROR(disk_.Rename(name, InBackup(name)));
  ORRERY_RETURN_IF_ERROR(disk_.SyncDirectory(kFormat0Folder));
  return disk_.SyncDirectory(".");
}

Status StoreDirectory::Switch() {
  ORRERY_ASSERT(decided_.has_value());
  ORRERY_RETURN_IF_ERROR(disk_.MakeDirectory(kFormat0Folder));
  // With this file in place, no release takes the directory for a new one while it has no engine.
  ORRERY_ASSIGN_OR_RETURN(const Bytes created, disk_.ReadFile(InScratch(kCreatedName), kMarkBytesMax));
  ORRERY_RETURN_IF_ERROR(disk_.WriteFileDurably(kCreatedName, created));
  ORRERY_RETURN_IF_ERROR(disk_.WriteFileDurably(InBackup(kCreatedName), created));
  ORRERY_RETURN_IF_ERROR(disk_.WriteFileDurably(InBackup(kStoreIdentFile), EncodeStoreIdent(ident_)));
  ORRERY_RETURN_IF_ERROR(MoveToBackup(kEngineName));
  ORRERY_RETURN_IF_ERROR(MoveToBackup(kImportName));
  ORRERY_RETURN_IF_ERROR(disk_.WriteFileDurably(kMigratedMark, EncodeBaseline(*decided_)));
  ORRERY_RETURN_IF_ERROR(owner_->HandOver(path()));
  ORRERY_RETURN_IF_ERROR(disk_.Rename(InScratch(kEngineName), kEngineName));
  format_ = DataFormat::kCurrent;
  return disk_.SyncDirectory(".");
}

Status StoreDirectory::RemoveScratch() {
  return CatchFileErrors([&] {
    fs::remove(fs::path(scratch()) / kPreparedMark);  // First: it vouches for the rest.
    fs::remove_all(scratch());
  });
}

}  // namespace orrery::migrate
