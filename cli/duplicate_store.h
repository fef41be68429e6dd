#pragma once

#include <string>

#include "server/store_config.h"

namespace orrery::cli {

/// Two processes with one id take each other's connections away, so a store asks, as a client, before it starts.
/// kAlreadyExists if a process with its id answers at the address that the cluster's file or the placement driver has
/// for it. `listen_address` is where it will listen. Blocks for up to two seconds if other stores are silent.
Status CheckIdIsFree(const std::string& config_path, const ClusterConfig& cluster, const StoreConfig& config,
                     const std::string& listen_address);

}  // namespace orrery::cli
