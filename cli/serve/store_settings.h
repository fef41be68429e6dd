#pragma once

#include <string>
#include <vector>

#include "cli/serve/store_arguments.h"
#include "server/join/directory.h"

namespace orrery::cli {

/// Everything that a store is started with: its flags, its environment, and its cluster file if it has one.
struct StoreSettings {
  /// With the values of the environment, and the addresses that follow from --advertise.
  StoreArguments arguments;
  std::vector<std::string> join;  ///< Empty: the cluster file says where the cluster is.
  /// With `join` it has a stand-in for the cluster's id and for its stores, until TakePlace.
  ClusterConfig cluster;

  /// --data-dir, or else the directory in the cluster file. Empty if neither names one.
  std::string DataDirectory() const;
  /// Makes these the settings of the store that has found `place`.
  void TakePlace(const joining::Place& place);
};

/// Reads redis.password_file; empty if there is none. kInvalidArgument names the file. Blocks.
Result<std::string> RedisPassword(const ClusterConfig& cluster);

/// Whether the store finds its cluster and its id through --join or ORRERY_JOIN.
bool Joins(const StoreArguments& given);

/// The environment counts only for a store that no cluster file lists, and only where a flag is missing.
/// kInvalidArgument names the flag, the variable or the key that is wrong. Blocks.
Result<StoreSettings> LoadStoreSettings(const StoreArguments& given);

}  // namespace orrery::cli
