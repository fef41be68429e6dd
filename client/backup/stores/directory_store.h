#pragma once

#include <filesystem>
#include <memory>
#include <string>

#include "client/backup/object_store.h"

namespace orrery::backup {

/// How a backup directory is opened.
enum class DirectoryUse : uint8_t {
  kRead,    ///< The directory must exist.
  kWrite,   ///< The directory is created if missing, and locked against other writers while the store lives.
  kAppend,  ///< Like kWrite, but without the lock, for a writer that has folders of its own.
};

/// Opens a store that keeps objects as files in a directory of the operating system. Blocks. kNotFound if `path` is
/// missing, kInvalidArgument if it is not a directory, and kConflict if another writer has locked it.
Result<std::unique_ptr<ObjectStore>> OpenDirectoryStore(const std::string& path, DirectoryUse use);

/// Durably creates the missing directories of `path`, accessible only to their owner. A regular file in the way is not
/// reported here. Blocks.
Status MakePrivateDirectories(const std::filesystem::path& path);

}  // namespace orrery::backup
