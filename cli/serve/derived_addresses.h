#pragma once

#include <set>
#include <string>

#include "cli/serve/store_arguments.h"
#include "server/store_config.h"

namespace orrery::cli {

/// Opens, moves and closes `doors` as the flags say, and completes them with CompleteRedisClusterDoor. Pure.
void ApplyDoorFlags(const ClusterConfig& cluster, const StoreArguments& arguments, Doors& doors);
/// Adds or removes the door at redis.cluster_address. Must follow every change of the Redis address, on which it
/// depends. Pure.
void CompleteRedisClusterDoor(const ClusterConfig& cluster, Doors& doors);

/// Whether the store must serve TiKV's clients although the cluster's file gives it no address for them: other stores
/// have one, and these clients connect to whichever store leads a region.
bool LacksTikvAddress(const ClusterConfig& cluster, const StoreConfig& config);

/// The address that RememberTikvAddress recorded in `directory`, unless the store has moved since. Otherwise a free
/// port on the store's host, if possible as far from its own port as on the first listed store that has both.
/// kAlreadyExists if none is free. Blocking. Requires: LacksTikvAddress.
Result<std::string> ChooseTikvAddress(const ClusterConfig& cluster, const StoreConfig& config,
                                      const std::string& directory);

/// Records the store's TiKV address for later starts, unless the start will be refused for an empty directory. The
/// errors of the disk. Blocking. Requires: the caller holds the directory's lock.
Status RememberTikvAddress(const StoreConfig& config, const std::string& directory);

inline constexpr char kStatusService[] = "status";

/// Gives a store that the cluster's file does not list a status address, a Redis address and those of the placement
/// driver, as far as a listed store has them and `closed` does not name them. Each is chosen as by ChooseTikvAddress,
/// but anew at every start. kAlreadyExists if no port is free. Blocking.
Status DeriveOtherAddresses(const ClusterConfig& cluster, const std::set<std::string>& closed, StoreConfig& config);

}  // namespace orrery::cli
