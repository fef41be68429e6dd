#include "cli/backup/location.h"

#include "cli/backup/directory_store.h"
#include "cli/backup/read_only_store.h"

namespace orrery::cli {

Result<std::unique_ptr<backup::ObjectStore>> OpenLocation(const LocationOptions& options, LocationUse use) {
  if (options.location.empty() || options.location.find("://") != std::string::npos) {
    return Status(StatusCode::kInvalidArgument, "the backup location must be a directory");
  }
  ORRERY_ASSIGN_OR_RETURN(std::unique_ptr<backup::ObjectStore> store, OpenDirectoryStore(options.location, use));
  if (use == LocationUse::kRead) store = std::make_unique<ReadOnlyStore>(std::move(store));
  return store;
}

}  // namespace orrery::cli
