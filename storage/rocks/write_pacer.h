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
/// One per open of one DB. May be used from any thread. Nothing here suspends. Internal.
class WritePacer {
 public:
  /// The rate without any backlog.
  static constexpr uint64_t kCalmBytesPerSecond = uint64_t{40} << 20;

  /// What is waiting, in the families that are furthest behind.
  struct Load {
    EngineBacklog backlog;
    /// Bytes in the active write buffer of a family that has a full one too.
    uint64_t refilled_bytes = 0;
  };

  /// While one exists nothing is paced, because somebody waits for the work.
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

  /// `base`, with the tables and blob files directly in `folder` paced. Delete it after the DB; `base` and the pacer
  /// outlive it.
  std::unique_ptr<rocksdb::Env> Wrap(rocksdb::Env* base, const std::string& folder);

  /// Nothing is paced before this. `measure` is called by the threads that write, one at a time.
  void Start(std::function<Load()> measure);
  /// On return `measure` is not running, and is never called again.
  void Stop();

  /// Blocks until `bytes` more may be written, for a few milliseconds at a time.
  void Pace(size_t bytes, rocksdb::SystemClock& clock);
  /// The total of all pauses.
  uint64_t paused_micros() const { return paused_micros_; }

 private:
  /// From 0, for no backlog, to 100, where pacing ends.
  uint64_t UrgencyPercent(const Load& load) const;
  /// Takes the next turn to write one step, and returns the microseconds until then.
  uint64_t ReserveStep(rocksdb::SystemClock& clock);

  const EngineOptions options_;
  std::atomic<int> hurries_ = 0;
  std::atomic<uint64_t> written_bytes_ = 0;
  std::atomic<uint64_t> paused_micros_ = 0;
  std::mutex mutex_;
  std::function<Load()> measure_;  ///< Empty: nothing is paced.
  uint64_t next_turn_micros_ = 0;
};

/// The number of level-0 files at which store number `store` compacts: up to half as many again as `options` say.
/// Replicas receive the same rows, so with one number they would all be slow at once, and a quorum would hide nothing.
/// Requires: `options` are valid. So are they with the result.
int StaggeredCompactionFiles(const EngineOptions& options, uint64_t store);

}  // namespace orrery
