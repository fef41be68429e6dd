#pragma once

#include <string>

#include "storage/engine_options.h"
#include "storage/offline/stored_path.h"

namespace orrery::offline {

/// Reads from RocksDB's OPTIONS file the sizes, compression and large-value threshold with which the engine in the data
/// directory last ran. All other options have their defaults. Fails with kCorruption or kIoError. Blocks.
Result<EngineOptions> ReadStoredOptions(const StoredPath& directory);

}  // namespace orrery::offline
