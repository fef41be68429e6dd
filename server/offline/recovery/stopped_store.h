#pragma once

#include <map>
#include <optional>

#include "raft/region/store/store.h"
#include "storage/store_directory.h"

/// Reads the parts of a stopped store that both TakeSurvey and ApplyPlan need.
namespace orrery::recovery {

/// kNotFound: the directory is empty. kCorruption, kVersionMismatch, errors of the disk. Suspends.
Result<StoreIdent> ReadIdent(Runtime& runtime);

/// Opens the directory as whatever `ident` says. Errors as StoreDirectory::Open. Suspends.
Status OpenAs(StoreDirectory& directory, const StoreIdent& ident, const EngineOptions& engine);

using Tombstones = std::map<RegionId, Tombstone>;
/// kCorruption, kVersionMismatch, errors of the engine. Suspends.
Result<Tombstones> ReadTombstones(Engine& engine);

/// Changes whenever a replica votes, appends, applies, comes or goes, but not by opening the directory.
uint64_t DigestOf(LogStore& logs, const Tombstones& tombstones);

}  // namespace orrery::recovery
