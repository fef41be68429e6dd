#pragma once

#include <functional>
#include <string>

#include "embedded/backup.h"
#include "runtime/encryption/master_keys.h"

/// Backups and restores of databases in real directories. The functions block; each that takes a function runs an
/// event loop on the calling thread, and the function on a fiber of it.
namespace orrery::embedded {

/// What the backups of the database at `path` have as their source: its absolute path without links.
std::string BackupSourceOf(const std::string& path);
/// kInvalidArgument if the backup directory is the database's or lies in it, or if its name is empty or holds a NUL.
Status CheckBackupDirectory(const std::string& directory, const std::string& database_path);

/// Opens a backup directory with the keys of a database. What is written must be encrypted if there are keys. Errors as
/// OpenDirectoryStore and UnlockStore.
Result<std::unique_ptr<backup::ObjectStore>> OpenBackupDirectory(const std::string& directory, bool writes,
                                                                 encryption::Options keys);

/// Whether SIGINT and SIGTERM end the work with kCancelled. Handle them only in a process that Orrery owns.
enum class Signals : uint8_t { kLeave, kHandle };

/// Runs `body` in a process without a disk.
Status RunBesideDatabase(const std::function<Status(Runtime&)>& body);
/// Runs `body` with the newest state of the database at `path`, which ignores `keys` unless it is encrypted. Errors as
/// Database::Open without `create`.
Status WithClosedDatabase(const std::string& path, encryption::Options keys, Signals signals,
                          const std::function<Status(Runtime&, const Moment&)>& body);
/// Lets `fill` write a new database beside `path`, and renames it to `path` once `fill` has made it durable and
/// returned ok. After an error nothing is left; what a killed process left is removed by the next call.
/// kAlreadyExists: `path` is not empty. kConflict: another call is building it. kInvalidArgument: it is no directory,
/// or a mount point.
Status BuildDatabase(const std::string& path, const encryption::Options& keys, Signals signals,
                     const std::function<Status(Core&)>& fill);

}  // namespace orrery::embedded
