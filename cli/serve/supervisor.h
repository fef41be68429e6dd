#pragma once

#include <filesystem>
#include <string>
#include <vector>

#include "server/store_config.h"

/// Runs the stores of one machine as child processes, for `orrery host` and `orrery store --shards`. Everything blocks.
namespace orrery::cli {

/// A store that the supervisor runs.
struct SupervisedStore {
  std::string name;                 ///< For messages, such as "store 3".
  std::filesystem::path directory;  ///< May be empty if it is not known.
  uint32_t shard = 0;               ///< A further shard starts only once the first has its data directory.
  uint32_t shards = 1;
  std::vector<std::string> words = {};        ///< The arguments of this program.
  std::vector<std::string> first_words = {};  ///< Added at its first start.
  bool joins = false;                         ///< It runs with --join, so a new directory must be made for it.
  bool stops_all = false;                     ///< If its start is refused, the other stores are stopped too.
};

/// Restarts the stores that end, and passes SIGTERM, SIGINT and SIGHUP on. Returns the exit code once no store runs,
/// which is after SIGINT or SIGTERM, or because each was refused its start.
///
/// Shards listen at `shared_addresses` in a way that lets the shards of any other cluster join them, and take half of
/// their clients. So this fails with kAlreadyExists, and starts nothing, if anybody listens there.
Result<int> Supervise(std::vector<SupervisedStore> stores, const std::vector<std::string>& shared_addresses,
                      bool logs_json);

/// Returns the warnings about the folders in `first` that hold shards from number `shards` on.
std::vector<std::string> UnservedShardWarnings(const std::filesystem::path& first, uint32_t shards);

}  // namespace orrery::cli
