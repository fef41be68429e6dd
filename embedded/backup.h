#pragma once

#include <string>

#include "client/backup/copier.h"
#include "embedded/core.h"

/// Backups of an embedded database, in the format of backup/. Rows are the user's keys with their values and TTLs;
/// the history that AsOf reads is left out. All functions suspend.
namespace orrery::embedded {

/// The options of a backup of an embedded database.
struct BackupRequest {
  std::string source;  ///< Names the database: an incremental backup builds on the newest one of the same name.
  backup::BackupChoice choice = {};
  backup::JobOptions job = {};
};

/// Copies what a reader sees at `moment`, while the database goes on. Takes over the chunks of an unfinished backup
/// where they still fit. `runtime` need not be the database's. Errors as backup::Copier. Requires: !moment.past().
Result<backup::Manifest> BackUp(Runtime& runtime, const Moment& moment, backup::Repository& repository,
                                const BackupRequest& request);

/// The newest state of the database on runtime.disk, for BackUp. Unlike Core::Open it starts no writer and no
/// collector, so the database keeps its history whatever its retention is. Errors as Core::Open without `create`.
Result<Moment> OpenForBackup(Runtime& runtime, const EngineOptions& options);

/// The counts of rows and bytes that RestoreInto reports.
struct RestoredRows {
  uint64_t rows = 0;
  uint64_t bytes = 0;         ///< Of the backup's rows, the expired ones included.
  uint64_t expired_rows = 0;  ///< Left out.
};

/// Writes a backup into `core`, which is empty and has no other user; durable on return. All later timestamps of the
/// database exceed the backup's. kInvalidArgument: it is a cluster's. kCorruption names what is missing or damaged.
/// After an error `core` may hold a part of the rows, and must be discarded.
Result<RestoredRows> RestoreInto(Core& core, backup::Repository& repository, const backup::Manifest& manifest,
                                 const backup::JobOptions& options);

}  // namespace orrery::embedded
