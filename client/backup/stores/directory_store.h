#pragma once

#include <filesystem>
#include <memory>
#include <string>

#include "client/backup/object_store.h"

namespace orrery::backup {

enum class DirectoryUse : uint8_t {
  kRead,    ///< It must exist.
  kWrite,   ///< It is created if missing, and locked against other writers while the store lives.
  kAppend,  ///< The same without the lock, for a writer that has folders of its own.
};

/// Objects as files in a directory of the operating system. Blocks. kNotFound: it is missing. kInvalidArgument: it is
/// not a directory. kConflict: another writer has it.
Result<std::unique_ptr<ObjectStore>> OpenDirectoryStore(const std::string& path, DirectoryUse use);

/// Creates what is missing of `path`, durably and for its owner only. A file in the way is left for the caller to
/// find. Blocks.
Status MakePrivateDirectories(const std::filesystem::path& path);

}  // namespace orrery::backup
