#pragma once

#include <cstdint>
#include <memory>
#include <mutex>

#include "storage/wal/synced_sizes.h"

namespace rocksdb {
class Env;
}  // namespace rocksdb

namespace orrery {

/// Keeps the manifest, and the files that it names, fit to be opened after any crash or failed write:
///
/// - At most one record of the current manifest is unsynced, so damage before the last record is never a torn write.
///   A torn last record is hidden from RocksDB (torn_manifest.h).
/// - CURRENT names a new manifest only once that one's name, and those of its tables, are durable.
/// - A manifest is deleted only once CURRENT durably names a later one.
/// - After a failed write of a manifest or of CURRENT, or a failed sync of the directory, nothing is deleted: the next
///   open may or may not see the change. RocksDB forgets that after a failed ingestion, CompactFiles or SetOptions.
///
/// One per open of one DB. May be used from any thread. Internal.
class ManifestGuard {
 public:
  /// `base` with these rules. `base` and the guard outlive the result, and that outlives the DB.
  std::unique_ptr<rocksdb::Env> Wrap(rocksdb::Env* base);
  /// The manifest that CURRENT durably names, and the end of its last synced change. Zeros until this open has written
  /// one. Does not block.
  SyncedSizes::File synced() const;

 private:
  class Directory;
  class File;
  class FileSystem;

  void NoteFailure();
  void NoteSynced(SyncedSizes::File manifest);
  /// CURRENT durably names the manifest that was synced last.
  void NoteSwitched();
  bool has_failed() const;

  mutable std::mutex mutex_;
  SyncedSizes::File current_;
  SyncedSizes::File synced_last_;
  bool has_failed_ = false;
};

}  // namespace orrery
