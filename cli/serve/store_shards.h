#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "cli/serve/store_settings.h"

/// `orrery store --shards`: one command line that runs a process for each shard (docs/operate/deployment.md).
namespace orrery::cli {

/// Says why `text` is no value of --shards; empty if it is one.
std::string WrongShards(const std::string& text);

/// The number of shards for `auto`: one for each core, as far as `memory_bytes` suffices, but at least `existing`, the
/// number that the data directory has had. 0 bytes mean that the limit is not known. Pure.
uint32_t AutomaticShards(uint32_t cores, uint64_t memory_bytes, uint32_t existing);

/// Returns the number of shards that these settings ask for, which is 1 without --shards. Blocks briefly.
Result<uint32_t> WantedShards(const StoreSettings& settings);

/// Turns the settings of a machine into those of its shard `arguments.shards.number`. kInvalidArgument if a port would
/// be too high. Requires: `arguments.shards.count` is a number above 1, and the cluster file, if it lists the store,
/// has that number.
Status BecomeShard(StoreSettings& settings);

/// Runs `shards` processes until they are stopped, and returns the exit code. Errors are those found before the first
/// starts. Blocks. Requires: `shards` is above 1.
Result<int> RunShards(const StoreArguments& given, uint32_t shards);

}  // namespace orrery::cli
