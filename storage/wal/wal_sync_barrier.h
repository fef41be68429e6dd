#pragma once

#include <rocksdb/db.h>
#include <rocksdb/listener.h>

#include <mutex>

namespace orrery {

/// Keeps a flush from overtaking a SyncWAL call, which in RocksDB 7.8.3 can leave a manifest that lists a deleted WAL
/// (see storage/README.md). One per open DB, in DBOptions::listeners. Requires: flushes run one at a time.
class WalSyncBarrier final : public rocksdb::EventListener {
 public:
  /// Calls DB::SyncWAL. Blocks. May be called from any thread.
  rocksdb::Status SyncWal(rocksdb::DB& db) {
    const std::lock_guard<std::mutex> lock(syncing_);
    return db.SyncWAL();
  }

  /// Waits for the sync in progress. RocksDB calls this without its mutex, after the flush has synced all closed WALs,
  /// so later syncs no longer see them.
  void OnFlushBegin(rocksdb::DB*, const rocksdb::FlushJobInfo&) override {
    const std::lock_guard<std::mutex> lock(syncing_);
  }

 private:
  std::mutex syncing_;
};

}  // namespace orrery
