#pragma once

#include <optional>
#include <span>
#include <vector>

#include "raft/region/region_snapshot.h"
#include "runtime/base/due_ranges.h"
#include "runtime/base/time.h"
#include "storage/write_batch.h"

namespace orrery {

/// Cleanup logs one warning per this many failures, because single failures are normal while leaders change.
inline constexpr uint32_t kCleanupFailuresPerWarning = 12;
/// The pause between checks of a replica that applies an entry in several steps.
inline constexpr Duration kCleanupApplyPoll = milliseconds(1);

/// One batch of cleanup work: what a task has read and found in one snapshot of a region.
struct CleanupBatch {
  /// A span of keys that needs cleanup at `due_ms`. Its first key is that of an existing row.
  struct Finding {
    KeySpan span;
    uint64_t due_ms = 0;
    /// Set for a row that needs a timer (KeyTimers::Timer). The span is then that of the row's prefix.
    std::optional<uint64_t> since_ms = {};
  };

  /// Stands at the first row of `span`, and bypasses the block cache. Suspends.
  std::unique_ptr<EngineIterator> Scan(ColumnFamily family, const KeySpan& span) const;
  /// Counts a row of so many bytes. May yield.
  void Count(size_t bytes);
  /// Whether it has read enough. Never before its first row.
  bool is_full() const;

  const RegionSnapshot& state;
  std::vector<Finding> findings = {};  ///< In key order.
  size_t rows = 0;
  size_t weight = 0;  ///< Large rows count several times.
};

/// The interface through which a Cleaner finds and removes one kind of rows that become useless with time. Keys are row
/// keys, and times are milliseconds since 1970. Functions suspend only where that is stated.
class CleanupTask {
 public:
  /// `name` is a literal, which is stored and labels metrics. `scope` holds all of its rows.
  CleanupTask(const char* name, KeySpan scope) : name_(name), scope_(std::move(scope)) {}
  virtual ~CleanupTask() = default;

  /// What is due by then may go. 0: it is not known yet.
  virtual uint64_t NowMs() = 0;
  /// Whether it sets timers in due(). The answer never changes.
  virtual bool has_timers() const { return false; }
  /// Notes in due() what these rows of its scope, which are written together, will need.
  virtual void OnPuts(std::span<const WriteBatch::Change> puts) = 0;
  /// Called in each round with the part of its scope that a replica holds.
  virtual void OnReplica(const KeySpan& /*keys*/) {}
  /// The end of the leading part of `keys` that OnReplica notes whatever it holds. Does not suspend.
  virtual Bytes EndOfBorder(const KeySpan& keys) const { return keys.begin; }
  /// Reads `span` until the batch is full. Returns where it has stopped: after the span's beginning, and at most at
  /// its end. Errors of the engine. Suspends.
  virtual Result<Bytes> Read(const KeySpan& span, CleanupBatch& batch) = 0;
  /// Notes a finding whose visit is about to end. What is due by `now_ms` is checked again a while later, because no
  /// replica can know that a removal will succeed. The rest has a note already, unless it was unread or needs a timer.
  void NoteAgain(const CleanupBatch::Finding& finding, uint64_t now_ms, bool was_unread);
  /// Makes ready now what NoteAgain() has put off among `keys`.
  void CheckAgainNow(const KeySpan& keys) { due_.Anticipate(keys, CheckAgainAtMs()); }
  /// On the region's leader: removes those of `rows` that are still due. Suspends.
  virtual Status Remove(const RegionSnapshot& state, std::vector<Bytes> rows) = 0;
  /// Keys that it remembers across restarts although they are never due. May be null.
  virtual DueRanges* remembered() { return nullptr; }

  const char* name() const { return name_; }
  const KeySpan& scope() const { return scope_; }
  /// The part of its scope within [begin, end); nothing if there is none. An empty `end` is "no upper end".
  std::optional<KeySpan> ScopeIn(const Bytes& begin, const Bytes& end) const;
  DueRanges& due() { return due_; }

 private:
  uint64_t CheckAgainAtMs() const;

  const char* name_;
  KeySpan scope_;
  DueRanges due_;
};

}  // namespace orrery
