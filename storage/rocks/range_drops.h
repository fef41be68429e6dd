#pragma once

#include <cstddef>
#include <cstdint>
#include <list>
#include <memory>
#include <optional>
#include <vector>

#include "runtime/base/status.h"
#include "runtime/base/time.h"
#include "runtime/fiber/task.h"
#include "runtime/fiber/wait_queue.h"
#include "storage/dropped_ranges.h"
#include "storage/key_range.h"
#include "storage/rocks/state_readers.h"
#include "storage/write_batch.h"

namespace orrery {

struct RocksCore;

/// Drops ranges of the replicated families (docs/internals/decisions/0029-drops.md). A drop takes effect with the batch
/// that holds its record: from then on new readers leave its ranges out, and nothing may be put there. A fiber removes
/// the rows, and the record last. Internal; owned by RocksCore, and used on its event loop. Only Clear suspends.
class RangeDrops {
 public:
  explicit RangeDrops(RocksCore& core) : core_(core) {}

  /// What a reader that begins now must leave out; null if nothing.
  const std::shared_ptr<const DroppedRanges>& dropped();
  /// Every snapshot registers here.
  StateReaders& readers() { return readers_; }
  /// The number of unfinished drops.
  size_t size() const { return drops_.size(); }

  /// Puts the record of a new drop into `batch`, and returns its key. Call Begin as soon as the batch is applied.
  Bytes PutRecord(const std::vector<KeyRange>& ranges, WriteBatch& batch);
  /// Begins the drop whose record is applied under `key`, or was found when the engine was opened.
  void Begin(Bytes key, std::vector<KeyRange> ranges);
  /// Whether `batch` puts a row into a dropped range, and so has to wait. That drop then hurries.
  bool Blocks(const WriteBatch& batch);
  /// Empties the ranges of an import, and returns when they are open again. Requires: the import's record is durable,
  /// so that a crash repeats this call. An error has stopped the store. Suspends.
  Status Clear(std::vector<KeyRange> ranges);
  /// Ends the fiber.
  void Stop() { worker_.Reset(); }

 private:
  struct Drop {
    Bytes key;  ///< Of its record; empty for an import, which has its own.
    std::vector<KeyRange> ranges;
    uint64_t state = 0;  ///< The number of the first state that lacks its rows, as in ReadCaches::sequence.
    /// Set once somebody waits for it. From this time on it does not wait for earlier readers any more.
    std::optional<Instant> due;
    /// The ranges that are worth purging; unknown at first.
    std::optional<std::vector<KeyRange>> large;
  };
  using Drops = std::list<Drop>;

  /// Makes the drops that overlap `ranges` hurry. Returns false if there is none.
  bool Hurry(const DroppedRanges& ranges);
  bool HasEarlierReaders(const Drop& drop) const;
  void NoteChanged(const Drop& drop);
  // These suspend.
  Status Work();
  std::vector<Drops::iterator> ChooseRound();
  Status Finish(Drops::iterator drop);

  RocksCore& core_;
  StateReaders readers_;
  Drops drops_;
  std::shared_ptr<const DroppedRanges> dropped_;  ///< Null until it is needed, after every change of `drops_`.
  uint64_t records_ = 0;                          ///< The number of records that this boot has made.
  Status failure_;
  WaitQueue finished_{"engine: drop finished"};
  Task worker_;
};

}  // namespace orrery
