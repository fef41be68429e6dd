#include "inspection/stopped_directory.h"

#include <algorithm>
#include <filesystem>

#include "embedded/folder.h"
#include "storage/manifest.h"
#include "storage/offline/read_only_env.h"

namespace orrery::inspect {

Result<std::unique_ptr<StoppedDirectory>> StoppedDirectory::Open(const std::string& path) {
  std::error_code error;
  if (!std::filesystem::is_directory(path, error)) {
    const bool is_denied = error == std::errc::permission_denied;
    return Status(is_denied ? StatusCode::kIoError : StatusCode::kInvalidArgument,
                  error ? error.message() : "not a directory");
  }
  std::unique_ptr<StoppedDirectory> directory(new StoppedDirectory(path));
  ORRERY_RETURN_IF_ERROR(directory->Load());
  return directory;
}

Status StoppedDirectory::Load() {
  ORRERY_ASSIGN_OR_RETURN(lock_, ReaderLock::Take(path()));
  ORRERY_ASSIGN_OR_RETURN(const std::optional<StoreIdent> ident, ReadStoreIdent(disk_));
  if (!ident) return ExplainMissingIdent();
  ident_ = *ident;
  is_embedded_ = embedded::CheckFolder(disk_, false).ok();
  ORRERY_ASSIGN_OR_RETURN(const bool was_created, disk_.Exists("engine.created"));
  ORRERY_ASSIGN_OR_RETURN(const bool has_engine, disk_.Exists("engine/CURRENT"));
  const Status format = offline::CheckDataFormatReadOnly(path());
  // A manifest that is cut short can look like that of an earlier format. Whoever reads on is told of the damage.
  if (!format.ok() && (!has_engine || CheckManifest(disk_).ok())) return format;
  if (was_created || has_engine) return Status::Ok();
  return Status(StatusCode::kInvalidArgument, "the directory holds no data: its first start did not finish");
}

Status StoppedDirectory::ExplainMissingIdent() {
  ORRERY_ASSIGN_OR_RETURN(const std::vector<std::string> names, disk_.List("."));
  const auto has = [&](std::string_view name) { return std::ranges::find(names, name) != names.end(); };
  if (has("engine.created")) {
    return Status(StatusCode::kCorruption, "the directory holds data but no " + std::string(kStoreIdentFile));
  }
  if (embedded::CheckFolder(disk_, true).ok()) return Status(StatusCode::kInvalidArgument, "the directory is empty");
  std::string message = "not a data directory: there is no " + std::string(kStoreIdentFile) + " file";
  if (has("cluster.toml")) message += ". It holds a cluster file: name the directory of one store, such as store-1";
  if (has("CURRENT")) message += ". If this is the engine/ of a store, name the directory above it";
  return Status(StatusCode::kInvalidArgument, message);
}

}  // namespace orrery::inspect
