#pragma once

#include <rocksdb/env.h>

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <mutex>
#include <string>
#include <utility>

#include "storage/engine.h"
#include "storage/engine_options.h"

namespace orrery {

/// Spreads the writes of flushes and compactions over time, so that syncs of the log do not queue behind them. The rate
/// rises with the backlog, and pacing ends well before the store would throttle writes. It sleeps on RocksDB's
/// background threads, by the clock of the runtime's RocksDB environment.
///
/// Create one each time a DB is opened. May be used from any thread. Nothing here suspends. Internal.
class WritePacer {
 public:
  /// The write rate while there is no backlog.
  static constexpr uint64_t kCalmBytesPerSecond = uint64_t{40} << 20;

  /// The pending flush and compaction work of the column families that are furthest behind.
  struct Load {
    EngineBacklog backlog;
    /// The bytes in the active write buffer of a column family that also has a full buffer waiting to be flushed.
    uint64_t refilled_bytes = 0;
  };

  /// Turns pacing off for its lifetime. Hold one while waiting for a flush or compaction.
  class Hurry {
   public:
    explicit Hurry(WritePacer& pacer) : pacer_(pacer) { ++pacer_.hurries_; }
    ~Hurry() { --pacer_.hurries_; }
    Hurry(const Hurry&) = delete;
    Hurry& operator=(const Hurry&) = delete;

   private:
    WritePacer& pacer_;
  };

  explicit WritePacer(EngineOptions options) : options_(std::move(options)) {}

  /// Returns `base`, changed so that writes to the tables and blob files directly in `folder` are paced. Delete the
  /// result after the DB. `base` and the pacer must outlive it.
  std::unique_ptr<rocksdb::Env> Wrap(rocksdb::Env* base, const std::string& folder);

  /// Starts pacing. The writing threads call `measure`, one at a time, to learn the backlog.
  void Start(std::function<Load()> measure);
  /// Ends pacing. Once it returns, the callback given to Start is not running and is never called again.
  void Stop();

  /// Blocks until `bytes` more may be written, for a few milliseconds at a time.
  void Pace(size_t bytes, rocksdb::SystemClock& clock);
  /// The total time for which Pace has slept.
  uint64_t paused_micros() const { return paused_micros_; }

 private:
  /// Rates the backlog from 0, for none, to 100, at which pacing ends.
  uint64_t UrgencyPercent(const Load& load) const;
  /// Reserves the next time slot for writing 256 KiB, and returns the microseconds until it.
  uint64_t ReserveStep(rocksdb::SystemClock& clock);

  const EngineOptions options_;
  std::atomic<int> hurries_ = 0;
  std::atomic<uint64_t> written_bytes_ = 0;
  std::atomic<uint64_t> paused_micros_ = 0;
  std::mutex mutex_;
  std::function<Load()> measure_;  ///< Measures the backlog. It is empty while pacing is off.
  uint64_t next_turn_micros_ = 0;
};

/// Returns the number of level-0 files at which the store with id `store` compacts: 1 to 1.5 times that in `options`.
/// Replicas receive the same rows, so with equal numbers they would all be slow at once, and no quorum would be fast.
/// Requires: `options` are valid. They remain valid with the result.
int StaggeredCompactionFiles(const EngineOptions& options, uint64_t store);

}  // namespace orrery
