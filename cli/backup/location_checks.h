#pragma once

#include <memory>

#include "client/backup/stores/location.h"

/// Warns about, or refuses, a backup location that is not encrypted although keys were given.
namespace orrery::cli {

/// For commands that read a location, or remove from it. If keys are given and the location is not encrypted, it prints
/// a warning; or, if `options` forbid that, it fails with kWrongTarget. Other errors as of OpenLocation. Blocks.
Result<std::unique_ptr<backup::ObjectStore>> OpenSource(backup::LocationOptions options, backup::LocationUse use);
/// The same check for a store that is open already.
Status CheckAuthenticated(const backup::ObjectStore& store, const backup::LocationOptions& options);

}  // namespace orrery::cli
