#include "cli/common/cluster_file.h"

#include <cstdlib>

#include "cli/common/input_file.h"

namespace orrery::cli {
namespace {

constexpr char kVariable[] = "ORRERY_CONFIG";

}  // namespace

std::string DefaultClusterFile() {
  const char* const path = std::getenv(kVariable);
  return path != nullptr && *path != '\0' ? path : "cluster.toml";
}

Result<ClusterConfig> LoadClusterFile(const std::string& path) {
  const Result<std::string> text = ReadTextFile(path);
  if (!text.ok()) {
    return Status(text.code(), text.status().reason(),
                  std::string(text.status().message()) + "; --config or " + kVariable + " names the cluster's file");
  }
  return ParseClusterConfig(*text, path);
}

}  // namespace orrery::cli
