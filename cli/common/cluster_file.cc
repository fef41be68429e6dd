#include "cli/common/cluster_file.h"

#include <filesystem>
#include <system_error>

#include "cli/common/environment.h"
#include "cli/common/input_file.h"

namespace orrery::cli {

std::string DefaultClusterFile() {
  const std::string path = EnvironmentValue(kConfigVariable);
  return path.empty() ? "cluster.toml" : path;
}

bool EnvironmentNamesClusterFile() {
  const std::string path = EnvironmentValue(kConfigVariable);
  if (path != "/etc/orrery/cluster.toml") return !path.empty();
  // A file that cannot be read, or a broken link, must be reported: the file may demand TLS.
  std::error_code unused;
  return std::filesystem::symlink_status(path, unused).type() != std::filesystem::file_type::not_found;
}

Result<ClusterConfig> LoadClusterFile(const std::string& path) {
  const Result<std::string> text = ReadTextFile(path);
  if (!text.ok()) {
    return Status(
        text.code(), text.status().reason(),
        std::string(text.status().message()) + "; --config or " + kConfigVariable + " names the cluster's file");
  }
  return ParseClusterConfig(*text, path);
}

}  // namespace orrery::cli
