#pragma once

#include <cstdint>
#include <memory>
#include <mutex>

#include "storage/wal/synced_sizes.h"

namespace rocksdb {
class Env;
}  // namespace rocksdb

namespace orrery {

/// Ensures that the manifest, and the files that it names, can be opened after any crash or failed write:
///
/// - At most one record of the current manifest is unsynced, so damage before the last record is never a torn write.
///   A torn last record is hidden from RocksDB (torn_manifest.h).
/// - CURRENT names a new manifest only once that one's name, and those of its tables, are durable.
/// - A manifest is deleted only once CURRENT durably names a later one.
/// - After a failed write of a manifest or of CURRENT, or a failed sync of the directory, nothing is deleted: the next
///   open may or may not see the change. RocksDB forgets that after a failed ingestion, CompactFiles or SetOptions.
///
/// Create one each time a DB is opened. May be used from any thread. Internal.
class ManifestGuard {
 public:
  /// Returns `base` with the guard's rules applied. `base` and the guard must outlive the result, which must outlive
  /// the DB.
  std::unique_ptr<rocksdb::Env> Wrap(rocksdb::Env* base);
  /// The number of the manifest that CURRENT durably names, and its synced size. Both are zero until a manifest has
  /// been written since the DB was opened. Does not block.
  SyncedSizes::File synced() const;

 private:
  class Directory;
  class File;
  class FileSystem;

  void NoteFailure();
  void NoteSynced(SyncedSizes::File manifest);
  /// Records that CURRENT now durably names the manifest that was synced last.
  void NoteSwitched();
  bool has_failed() const;

  mutable std::mutex mutex_;
  SyncedSizes::File current_;
  SyncedSizes::File synced_last_;
  bool has_failed_ = false;
};

}  // namespace orrery
