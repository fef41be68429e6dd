#include "cli/migrate/command.h"

#include <algorithm>
#include <filesystem>

#include "cli/common/cluster_file.h"
#include "cli/common/descriptors.h"
#include "cli/common/exit_code.h"
#include "cli/common/output.h"
#include "server/offline/migration/migration.h"
#include "storage/store_ident.h"

namespace orrery::migrate {
namespace {

/// A path that cannot be examined is not absent: whoever opens it reports why.
bool IsAbsentPath(const std::filesystem::path& path) {
  std::error_code error;
  return !std::filesystem::exists(path, error) && !error;
}

void AddPathOnce(const std::string& path, std::vector<std::string>& paths) {
  std::error_code error;
  const auto same = [&](const std::string& other) { return std::filesystem::equivalent(path, other, error); };
  if (std::none_of(paths.begin(), paths.end(), same)) paths.push_back(path);
}

Status AddListedPaths(const std::filesystem::path& config, std::vector<std::string>& paths) {
  ORRERY_ASSIGN_OR_RETURN(const ClusterConfig cluster, cli::LoadClusterFile(config.string()));
  for (const ClusterStore& store : cluster.stores) {
    std::filesystem::path path = store.data_directory;
    if (path.empty()) path = config.parent_path() / ("store-" + ToString(store.id));  // As `orrery dev` has it.
    if (IsAbsentPath(path / kStoreIdentFile) && IsAbsentPath(path / "engine")) {
      cli::Print("store {}: no data in {}\n", store.id.value(), path.string());
    } else {
      AddPathOnce(path.string(), paths);
    }
  }
  return Status::Ok();
}

Status FindAndMigrate(const MigrateArguments& arguments) {
  std::vector<std::string> paths;
  std::string config = arguments.config_path;
  if (config.empty() && arguments.directories.empty()) config = cli::DefaultClusterFile();
  if (!config.empty()) ORRERY_RETURN_IF_ERROR(AddListedPaths(config, paths));
  for (const std::string& name : arguments.directories) {
    const std::filesystem::path path = name;
    std::error_code error;
    if (!std::filesystem::is_directory(path, error)) {
      return Status(StatusCode::kInvalidArgument, name + ": " + (error ? error.message() : "not a directory"));
    }
    if (IsAbsentPath(path / kStoreIdentFile) && !IsAbsentPath(path / "cluster.toml")) {
      ORRERY_RETURN_IF_ERROR(AddListedPaths(path / "cluster.toml", paths));
    } else {
      AddPathOnce(name, paths);
    }
  }
  const auto print = [](const std::string& line) {
    cli::Print("{}\n", line);
    std::fflush(stdout);
  };
  if (!paths.empty()) return MigrateDirectories(paths, arguments.dry_run, print);
  return Status(StatusCode::kInvalidArgument, "no data directory was found; name them: orrery migrate DIR...");
}

}  // namespace

int RunMigrateCommand(const MigrateArguments& arguments) {
  cli::TakeAllDescriptors();
  const Status status = FindAndMigrate(arguments);
  if (!status.ok()) cli::Print(stderr, "orrery: migrate: {}\n", status.ToString());
  // What is not found here is a file, not a key.
  return status.code() == StatusCode::kNotFound ? cli::kExitStorage : cli::ExitCodeOf(status);
}

}  // namespace orrery::migrate
