#pragma once

#include <span>

#include "server/offline/recovery/plan.h"

namespace orrery {
class Probes;
class StoreDirectory;
}  // namespace orrery

/// The steps of ApplyPlan that create regions. Each may be repeated after a crash. Errors are kCorruption and those of
/// the engine. All suspend.
namespace orrery::recovery {

/// Replays the log of the pieces' source into their rows, then founds them all in one batch, which is not synced. Does
/// nothing if they exist. Requires: they are of this store and have the same source; for an invalid one, no rows are
/// written.
Status FoundPieces(StoreDirectory& directory, Probes& probes, std::span<const Piece* const> pieces,
                   Timestamp removal_point);

/// Replaces the store's replica of the placement driver: by a founder if it is a member, else by nothing. Not synced.
/// Requires: plan.has_pd().
Status ReplacePd(StoreDirectory& directory, const Plan& plan, const PdRows& rows);

}  // namespace orrery::recovery
