#pragma once

#include <string>

#include "storage/engine_options.h"
#include "storage/offline/stored_path.h"

namespace orrery::offline {

/// The options that shape an engine's files (sizes, compression, large values) as it last ran with them, from the
/// OPTIONS file that RocksDB keeps; the others are the defaults. `directory` is a data directory. kCorruption,
/// kIoError. Blocks.
Result<EngineOptions> ReadStoredOptions(const StoredPath& directory);

}  // namespace orrery::offline
