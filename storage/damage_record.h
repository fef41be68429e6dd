#pragma once

#include <optional>
#include <string>
#include <vector>

#include "runtime/base/status.h"
#include "storage/engine_options.h"
#include "storage/store_ident.h"

/// The files in which a data directory records its own damage, and the quarantine of damaged data
/// (docs/operate/recovery.md, "Damaged stores"). Every function blocks, and returns the errors of Disk.
namespace orrery {

class Disk;

/// The file that holds the message of the first damage that was found.
inline constexpr char kDamageFile[] = "DAMAGED";
/// The name of a quarantine folder while it is being filled. Once it has an identity file, the move cannot be undone.
inline constexpr char kOpenQuarantine[] = "quarantine.tmp";

/// The end of the damage message of a store whose files are intact, but whose replica disagrees with the others.
inline constexpr std::string_view kOutvoted = "differs from the majority";

/// Returns the recorded damage message; nullopt if no damage is recorded.
Result<std::optional<std::string>> ReadDamage(Disk& disk);
/// Durably records `message` in kDamageFile, truncated to 2,000 bytes.
Status WriteDamage(Disk& disk, std::string_view message);

/// Durably records that the data of `ident` must never be opened again. FinishQuarantine then moves it away.
Status BeginQuarantine(Disk& disk, const StoreIdent& ident);
/// If BeginQuarantine was called, moves the data into a quarantine folder, which is a data directory of the old
/// incarnation. It then sets the incarnation to `next`, in `ident` and in the identity file. Call it before every open,
/// because it resumes a move that a crash interrupted.
Status FinishQuarantine(Disk& disk, const EngineOptions& engine, StoreIdent& ident, Incarnation next);
/// The names of the quarantine folders.
Result<std::vector<std::string>> ListQuarantines(Disk& disk);
/// Removes a quarantine folder, which stays listed until all of it is gone. Refuses with kConflict if its replica
/// disagreed with the majority, because the majority may be copies of one wrong replica.
Status RemoveQuarantine(Disk& disk, const std::string& folder);

}  // namespace orrery
