#pragma once

#include <string>

#include "server/store_config.h"

namespace orrery::cli {

/// The file of a command that is not told one: what ORRERY_CONFIG names, or cluster.toml. Variables are read
/// as the defaults of options: CLI11's envname() also fills what commands that were not called share with
/// the one that was, over its command line.
std::string DefaultClusterFile();
/// Returns whether ORRERY_CONFIG names a file, which then comes before ORRERY_JOIN. The container image always names
/// /etc/orrery/cluster.toml, so that path counts only if something is there.
bool EnvironmentNamesClusterFile();
/// Reads and parses a cluster.toml. kInvalidArgument names the file, and the line and key where they matter.
Result<ClusterConfig> LoadClusterFile(const std::string& path);

}  // namespace orrery::cli
