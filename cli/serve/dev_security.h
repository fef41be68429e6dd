#pragma once

#include <cstdint>
#include <string>

#include "server/store_config.h"

/// Sets up the certificates that `orrery dev --secure` adds to a local cluster. Calls block.
namespace orrery::cli {

/// Creates in `directory` what is missing of a CA and of certificates for stores 1 to `stores` and for the user root.
/// Returns the sections of cluster.toml with which every data port requires a certificate. Errors name the file.
Result<std::string> SecureDevCluster(const std::string& directory, uint32_t stores);

/// Whether no data port of the cluster serves a client without credentials.
bool GuardsAllData(const ClusterConfig& cluster);

/// Prints which files clients need; nothing if they need none.
void AnnounceCredentials(const ClusterConfig& cluster);

}  // namespace orrery::cli
