#pragma once

#include <memory>
#include <string>

#include "client/backup/stores/location.h"

namespace orrery::backup {

/// Implements OpenLocation for a directory. Blocks. New directories get mode 0700 and new files 0600; a directory that
/// exists keeps its mode. The writer's lock is held on the directory itself and leaves no file. kInvalidArgument if
/// `path` is not a directory, kIoError without the permission that `use` needs.
Result<std::unique_ptr<ObjectStore>> OpenDirectoryStore(const std::string& path, LocationUse use);

}  // namespace orrery::backup
