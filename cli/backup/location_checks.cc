#include "cli/backup/location_checks.h"

#include <utility>

#include "cli/common/output.h"
#include "runtime/base/escape.h"

namespace orrery::cli {

Status CheckAuthenticated(const backup::ObjectStore& store, const backup::LocationOptions& options) {
  if (options.keys.empty() || store.is_encrypted()) return Status::Ok();
  const std::string fact =
      store.Describe() + " is not encrypted, so its backups are not authenticated: anybody may have written them";
  if (!options.allows_plain) {
    return {StatusCode::kWrongTarget,
            fact + ". The cluster file has allow_plain = false; --allow-plain reads them anyway"};
  }
  Print(stderr, "orrery: warning: {}\n", EscapeLine(fact));
  return Status::Ok();
}

Result<std::unique_ptr<backup::ObjectStore>> OpenSource(backup::LocationOptions options, backup::LocationUse use) {
  const bool allows_plain = std::exchange(options.allows_plain, true);
  ORRERY_ASSIGN_OR_RETURN(std::unique_ptr<backup::ObjectStore> store, backup::OpenLocation(options, use));
  options.allows_plain = allows_plain;
  ORRERY_RETURN_IF_ERROR(CheckAuthenticated(*store, options));
  return store;
}

}  // namespace orrery::cli
