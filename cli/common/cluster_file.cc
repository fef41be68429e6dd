#include "cli/common/cluster_file.h"

#include "cli/common/environment.h"
#include "cli/common/input_file.h"

namespace orrery::cli {

std::string DefaultClusterFile() {
  const std::string path = EnvironmentValue(kConfigVariable);
  return path.empty() ? "cluster.toml" : path;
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
