#pragma once

#include <string>

#include "runtime/base/status.h"

namespace orrery {

/// Makes the name of a directory durable, whoever has created it, by syncing every directory above it on the same file
/// system. Skips those that this process may not read, or that cannot be synced at all. Blocks the thread. kNotFound if
/// `directory` is missing, else kIoError or kNoSpace.
Status SyncParentDirectories(const std::string& directory);

}  // namespace orrery
