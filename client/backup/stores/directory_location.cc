#include "client/backup/stores/directory_location.h"

#include "client/backup/stores/directory_store.h"

namespace orrery::backup {

Result<std::unique_ptr<ObjectStore>> OpenDirectoryStore(const std::string& path, LocationUse use) {
  if (use == LocationUse::kAppend) return OpenDirectoryStore(path, DirectoryUse::kAppend);
  return OpenDirectoryStore(path, use == LocationUse::kWrite ? DirectoryUse::kWrite : DirectoryUse::kRead);
}

}  // namespace orrery::backup
