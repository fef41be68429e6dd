#pragma once

#include <rocksdb/env.h>
#include <rocksdb/listener.h>

#include <atomic>
#include <map>
#include <memory>
#include <mutex>
#include <string>

#include "runtime/disk.h"

namespace orrery {

/// Stops a compaction before it fills the disk. RocksDB then drops its output and keeps its input, so nothing is lost,
/// and the log and flushes still have space. A compaction may always use half of what was free when it began.
///
/// Create one each time a DB is opened. Put it in DBOptions::listeners before any listener that treats errors as fatal,
/// and use the environment that Wrap returns. May be used from any thread. Nothing here suspends.
class CompactionGuard final : public rocksdb::EventListener {
 public:
  /// Compactions leave `spare_bytes` free on `disk`, which outlives the DB.
  CompactionGuard(Disk& disk, uint64_t spare_bytes) : disk_(disk), spare_bytes_(spare_bytes) {}

  /// From now on, a compaction that finds damaged input is merely stopped, and the DB still accepts writes.
  void OutlastDamage() { outlasts_damage_ = true; }
  /// The first corruption that a compaction found after OutlastDamage; Ok if there was none.
  rocksdb::Status damage() const;

  /// Returns `base` with the guard applied to the output of compactions. Delete the result after the DB. `base` and the
  /// guard must outlive it.
  std::unique_ptr<rocksdb::Env> Wrap(rocksdb::Env* base);

  /// How many compactions were stopped.
  uint64_t stops() const { return stops_; }
  /// Whether a compaction that failed with `status` counts as stopped by this guard, so that the DB can continue.
  bool IsStop(const rocksdb::Status& status) const {
    return status.subcode() == rocksdb::Status::kSpaceLimit || (outlasts_damage_ && status.IsCorruption());
  }

  void OnTableFileCreationStarted(const rocksdb::TableFileCreationBriefInfo& info) override;
  void OnBlobFileCreationStarted(const rocksdb::BlobFileCreationBriefInfo& info) override;
  void OnBackgroundError(rocksdb::BackgroundErrorReason reason, rocksdb::Status* error) override;

 private:
  class File;
  class FileSystem;
  struct Job {
    std::atomic<uint64_t> written = 0;
    std::atomic<bool> stopped = false;
  };

  void Announce(const std::string& path, int job_id);
  /// Returns the compaction that is about to create `path`, and forgets the path. Null if no compaction creates it.
  std::shared_ptr<Job> TakeJobOf(const std::string& path);
  bool Admit(Job& job, size_t bytes);

  Disk& disk_;
  const uint64_t spare_bytes_;
  std::atomic<uint64_t> stops_ = 0;
  std::atomic<bool> outlasts_damage_ = false;
  mutable std::mutex mutex_;
  rocksdb::Status damage_;
  std::map<int, std::shared_ptr<Job>> jobs_;  ///< The most recent compactions, by RocksDB's job id.
  std::map<std::string, std::shared_ptr<Job>> announced_;
};

}  // namespace orrery
