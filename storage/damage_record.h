#pragma once

#include <optional>
#include <string>
#include <vector>

#include "runtime/base/status.h"
#include "storage/engine_options.h"
#include "storage/store_ident.h"

/// What a data directory keeps about its own damage (docs/operate/recovery.md, "Damaged stores"). Everything here
/// blocks, and returns the errors of Disk.
namespace orrery {

class Disk;

/// Holds the message of the first damage that was found.
inline constexpr char kDamageFile[] = "DAMAGED";
/// A quarantine folder while it is being filled. Its identity file is the point of no return.
inline constexpr char kOpenQuarantine[] = "quarantine.tmp";

/// Ends the message of a store whose files are sound, but whose replica was outvoted.
inline constexpr std::string_view kOutvoted = "differs from the majority";

/// The recorded message; nullopt if no damage is recorded.
Result<std::optional<std::string>> ReadDamage(Disk& disk);
/// Durably.
Status WriteDamage(Disk& disk, std::string_view message);

/// Durably decides that the data of `ident` is never opened again.
Status BeginQuarantine(Disk& disk, const StoreIdent& ident);
/// If that was decided, moves the data into a quarantine folder, which is a data directory of the old incarnation, and
/// makes `ident` and its file the incarnation `next`. Call it before every open: it goes on after a crash.
Status FinishQuarantine(Disk& disk, const EngineOptions& engine, StoreIdent& ident, Incarnation next);
/// The names of the quarantine folders.
Result<std::vector<std::string>> ListQuarantines(Disk& disk);
/// Removes one of them. It stays listed until nothing is left of it. kConflict if it was outvoted: the majority may be
/// copies of one wrong replica.
Status RemoveQuarantine(Disk& disk, const std::string& folder);

}  // namespace orrery
