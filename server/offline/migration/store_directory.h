#pragma once

#include <atomic>
#include <memory>
#include <optional>
#include <string>

#include "runtime/real/owner_guard.h"
#include "runtime/real/real_disk.h"
#include "server/offline/migration/baseline.h"
#include "storage/data_format.h"
#include "storage/store_ident.h"

namespace orrery::migrate {

/// The files of one store during a migration. Everything stays inside the directory, which may be a mount point. All
/// functions block, and return the file system's errors unless stated otherwise.
///
///   migrate.tmp/old/       a disposable copy of the old engine
///   migrate.tmp/engine/    the new engine
///   migrate.tmp/PREPARED   the baseline, once the new engine is complete and verified
///   migrate.tmp/DECIDED    the baseline, once all directories are prepared
///   MIGRATED               the baseline, once the new engine is in place
///   format-0/              the original files after the switch, as a data directory of their own
class StoreDirectory {
 public:
  /// Locks the directory unless it is in the current format. kInvalidArgument: it is no store's. kAlreadyExists: it is
  /// in use, or an earlier backup is in the way.
  static Result<std::unique_ptr<StoreDirectory>> Open(const std::string& path);

  const std::string& path() const { return disk_.root(); }
  std::string scratch() const { return path() + "/" + kMigrationFolder; }
  const StoreIdent& ident() const { return ident_; }
  StoreLife life() const { return {ident_.store, ident_.incarnation}; }
  DataFormat format() const { return format_; }
  const std::optional<Baseline>& prepared() const { return prepared_; }
  /// What an earlier run committed this directory to, finished or not.
  const std::optional<Baseline>& decided() const { return decided_; }

  /// Makes the disposable copy. Tables never change, so they are hard links where the file system allows it.
  Status CopyOldEngine();
  Status DiscardNewEngine();
  Status CopyNewEngineFrom(const StoreDirectory& source);
  Status MarkPrepared(const Baseline& baseline);
  /// Requires: prepared().
  Status MarkDecided();
  /// Moves the old engine to the backup and the new one into place, or finishes that. Requires: decided().
  Status Switch();
  Status RemoveScratch();

 private:
  explicit StoreDirectory(const std::string& path) : disk_(path, &never_ends_) {}

  Status Load();
  Result<std::optional<Baseline>> ReadMark(const std::string& name);
  Status MoveToBackup(const std::string& name);

  const std::atomic<bool> never_ends_ = false;
  RealDisk disk_;
  std::optional<DirectoryLock> lock_;
  std::optional<OwnerGuard> owner_;  ///< Set together with `lock_`, and released before it.
  StoreIdent ident_;
  DataFormat format_ = DataFormat::kCurrent;
  std::optional<Baseline> prepared_;
  std::optional<Baseline> decided_;
};

}  // namespace orrery::migrate
