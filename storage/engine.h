#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <vector>

#include "runtime/base/bytes.h"
#include "runtime/base/function_ref.h"
#include "runtime/base/ids.h"
#include "storage/column_family.h"
#include "storage/key_range.h"
#include "storage/write_batch.h"

/// The engine: an ordered key-value store on this node's disk. Owned by the server, used by storage/, raft/region
/// and whoever they lend it to; all on one event loop. Everything that is open (snapshots, iterators,
/// imports) must be destroyed before the engine.
///
/// Who may call. "Suspends" means: fibers only. Everything else may be called from a fiber or from the loop's main
/// stack, and does its work on the main stack (a fiber's stack is too small for RocksDB). Destructors never suspend.
///
/// Errors. A missing key is an empty answer. kCorruption from a read: the bytes are rotten; the caller stops the
/// replica they belong to, the store lives on. Any other error of the disk (kIoError, kNoSpace), and every error of
/// a write but kBusy, stops the store: the engine has called Process::Exit before it returns the error. What a caller
/// may not ask (an unknown family, a moving bound) is an assertion.
namespace orrery {

/// Walks keys in order within fixed bounds, in either direction. Sees the state as of its creation (or of its
/// snapshot). Reads rows ahead in growing portions, so that a step is mostly a look into memory. Invalid when fresh.
class EngineIterator {
 public:
  virtual ~EngineIterator() = default;

  // Each of these suspends when it needs another portion of rows.
  virtual void SeekToFirst() = 0;
  virtual void SeekToLast() = 0;
  /// The first key at or behind `key`.
  virtual void Seek(ByteView key) = 0;
  /// The last key at or before `key`.
  virtual void SeekForPrev(ByteView key) = 0;
  /// Requires: Valid().
  virtual void Next() = 0;
  virtual void Prev() = 0;

  /// False behind either end, and after an error: then ask status().
  virtual bool Valid() const = 0;
  /// Requires: Valid(). Views die with the next move.
  virtual ByteView key() const = 0;
  virtual ByteView value() const = 0;
  /// Ok while the walk is sound. An iterator that ends with an error has NOT seen the end of the range.
  virtual Status status() const = 0;

  /// Says how many rows the caller will probably take, so that about as many are read ahead.
  virtual void Expect(uint32_t /*rows*/) {}
  /// For background work: what it reads displaces nothing from the block cache. Call it before the first seek.
  virtual void BypassCache() {}
  /// For a walk of EngineSnapshot::NewScan: reports that it has just passed all of [begin, end), `rows` rows, and that
  /// no reader at or after the timestamp `dead_at` can see any of them. The bounds must not fall between two versions
  /// of a key; empty ones stand for those of the walk. Never suspends.
  virtual void NoteDead(ByteView /*begin*/, ByteView /*end*/, uint64_t /*dead_at*/, uint64_t /*rows*/) {}
};

/// Reads of one consistent state.
class EngineReader {
 public:
  virtual ~EngineReader() = default;

  /// A few microseconds when the key is in memory; suspends when it is not.
  virtual Result<std::optional<Bytes>> Get(ColumnFamily family, ByteView key) = 0;
  /// Never suspends; no value in the outer optional: only Get can tell.
  virtual std::optional<Result<std::optional<Bytes>>> TryGet(ColumnFamily family, ByteView key) = 0;
  /// Bounds by `range`. Never suspends.
  virtual std::unique_ptr<EngineIterator> NewIterator(const KeyRange& range) = 0;
  /// Calls `visit` for each key in order until it answers false. Never suspends: what is not in memory is read
  /// on the loop, so this is for recent and short stretches (Raft logs) only. `visit` may not call the engine.
  virtual Status ScanNow(const KeyRange& range, FunctionRef<bool(ByteView key, ByteView value)> visit) = 0;
};

/// A key of ColumnFamily::kWrite ends with a timestamp of this size, inverted and big-endian. What stands before it is
/// no prefix of another key.
inline constexpr size_t kVersionBytes = 8;

/// A row of ColumnFamily::kWrite.
struct EngineVersion {
  uint64_t at = 0;
  Bytes value;

  friend bool operator==(const EngineVersion&, const EngineVersion&) = default;
};

/// What an engine has cached of a key of ColumnFamily::kWrite.
struct CachedKey {
  std::optional<EngineVersion> newest;
  Bytes long_value;  ///< As given to EngineSnapshot::CacheLongValue for that version; empty if none was.
};

/// What one table has recorded of a run of its rows. Other tables may overwrite or delete these rows.
struct RowSample {
  /// The rows lie roughly in (after, last]. Both bounds may be shortened, so they need not be valid keys.
  Bytes after;
  Bytes last;
  uint64_t puts = 0;
  uint64_t deletions = 0;
  uint64_t bytes = 0;  ///< The size of the keys and values of the puts.
};

/// A rough description of a range, as EngineSnapshot::Sample returns it.
struct SampledRange {
  std::vector<RowSample> samples;  ///< Those whose `last` lies in the range, in no order.
  /// Walks forward over the rows that no sample describes, which may include deleted ones. Never null.
  std::unique_ptr<EngineIterator> rest;
};

/// A consistent view over all families, pinned until destroyed. Long-lived ones keep old data on the disk.
class EngineSnapshot : public EngineReader {
 public:
  /// As NewIterator, but remembers where it finds nothing, so that later scans need not pass the same tombstones again.
  /// Rows that are dead by the reader's timestamp `at` (EngineIterator::NoteDead) may be left out; with 0, none are.
  /// It changes direction only by a seek, and neither bounds nor seeks may fall between two versions of a key. Create
  /// and destroy it on the event loop. Never suspends.
  virtual std::unique_ptr<EngineIterator> NewScan(const KeyRange& range, uint64_t /*at*/) { return NewIterator(range); }
  /// Walks forward over a range of ColumnFamily::kWrite, and skips the tables that have no version above the timestamp
  /// `after`. The versions above `after` are exactly those of NewIterator. The caller must ignore the others, except as
  /// positions: they may be missing, and deleted ones may appear. Never suspends.
  virtual std::unique_ptr<EngineIterator> NewRecentScan(const KeyRange& range, uint64_t /*after*/) {
    return NewIterator(range);
  }
  /// Describes a range by what its tables have recorded, without reading them. The answer depends on the layout of the
  /// tables, which may be newer than the snapshot. Errors as of a read. Suspends.
  virtual Result<SampledRange> Sample(const KeyRange& range) { return SampledRange{{}, NewIterator(range)}; }
  /// The newest version of a key of ColumnFamily::kWrite, if it has any. Suspends when it is not in memory.
  virtual Result<std::optional<EngineVersion>> GetNewest(ByteView row_key);
  /// The same, if that is known at once and the key has no row in ColumnFamily::kLock; else null. Valid until the next
  /// call of the engine or suspension. Never suspends.
  virtual const CachedKey* TryGetNewestUnlocked(ByteView /*row_key*/) { return nullptr; }
  /// Offers the value that the version `at` refers to, to be kept while that version is the newest. Never suspends.
  virtual void CacheLongValue(ByteView /*row_key*/, uint64_t /*at*/, ByteView /*value*/) {}
  /// Promises to read only the keys [begin, end) of the replicated families, so that dropping other ranges need not
  /// wait for this snapshot. An empty `end` is no bound. The snapshot keeps `owner`, which holds the bounds. Never
  /// suspends.
  virtual void Confine(const std::shared_ptr<const void>& /*owner*/, ByteView /*begin*/, ByteView /*end*/) {}
};

/// Replaces ranges by streamed content, crash-safely. Made by Engine::BeginImport; destroying it unfinished drops what
/// was staged.
class RangeImport {
 public:
  virtual ~RangeImport() = default;

  /// The next chunk of RangeExport, in order. kCorruption if it does not match its checksum or is not the next one
  /// or has keys outside of the ranges: drop the import and ask for the snapshot again. Suspends.
  virtual Status AddChunk(ByteView chunk) = 0;
  /// How many chunks were taken.
  virtual uint64_t chunks() const = 0;
  /// True once the last chunk was taken.
  virtual bool complete() const = 0;
  /// Replaces the ranges by the chunks and then applies `final_batch`, all durable on return. A crash in between is
  /// finished at the next open, before anybody reads: so seen from outside it happens or does not. Suspends.
  /// Requires: complete(); until it returns nobody writes to the ranges or to keys of `final_batch`. Who reads them
  /// meanwhile may find old rows, none, or new ones: take them out of service first. (Older snapshots are sound.)
  virtual Status Finish(const WriteBatch& final_batch) = 0;
};

/// One number of an engine: "table_bytes" of a family, say.
struct EngineFigure {
  const char* name = "";
  const char* family = "";  ///< Empty: of the whole engine.
  uint64_t value = 0;
};

/// The reads that have left the event loop to wait for the disk since the engine was opened.
struct DiskReadCounts {
  uint64_t begun = 0;
  uint64_t ended = 0;
};

/// What the engine's background jobs have not caught up with, in the family that is furthest behind.
struct EngineBacklog {
  uint64_t level0_files = 0;
  uint64_t unflushed_buffers = 0;  ///< Full ones.
  uint64_t compaction_bytes = 0;
};

class RowObserver;

class Engine : public EngineReader {
 public:
  /// Applies a batch in memory and queues it for the log: readers see it on return, it is durable after the next
  /// Sync. Batches become durable in the order of Apply: a crash keeps a prefix. A few microseconds. Never
  /// suspends. kBusy if memory is full, or if it puts a row into a range that is still being dropped (see
  /// WriteBatch::DeleteRange): nothing was done, try again a little later. Only the Committer calls this.
  virtual Status Apply(const WriteBatch& batch) = 0;
  /// Everything applied before the call is durable on return. One fsync. Suspends (lane kCommit). One at a time.
  /// Only the Committer calls this.
  virtual Status Sync() = 0;

  /// Never suspends.
  virtual std::unique_ptr<EngineSnapshot> TakeSnapshot() = 0;

  /// `import_key` names the import within the store (region and snapshot id, say) and is free to be used again
  /// after the import is gone. At most one import per key. Suspends.
  virtual Result<std::unique_ptr<RangeImport>> BeginImport(ByteView import_key, std::span<const KeyRange> ranges) = 0;

  /// A guess at the bytes a range takes, files and memory. Suspends if it must read an index from the disk.
  virtual uint64_t ApproximateBytes(const KeyRange& range) = 0;
  /// How the engine is: sizes and counts for people, with names that stay. Never suspends.
  virtual std::vector<EngineFigure> Figures() = 0;
  /// Writes everything in memory to files, so that the next open is quick. Suspends.
  virtual Status Flush() = 0;

  /// Gives the engine a journal for good, unless it has one (docs/internals/decisions/0021-journal.md). Its errors stop
  /// the store. Suspends; one call at a time. With a journal, a Raft entry may be put only where there is none, and no
  /// range of kRaft be deleted or imported. Entries and hard states written since the last open or Flush show only in
  /// ReadEntries and ScanNow of the engine itself. A killed process, too, may lose batches that were not synced.
  virtual Status StartJournal() { return Status::Ok(); }

  /// From now on an engine that has a journal may keep the rows that change with every applied entry out of RocksDB
  /// (journal/deferred_rows.h). They are as durable as any. Get, TryGet, imports and deletions of ranges see them;
  /// snapshots and scans see them only after Reveal. Never suspends.
  virtual void DeferRows() {}
  /// Shows the deferred rows of `range`, as they are now, to later snapshots and scans. Errors as of Apply. Never
  /// suspends.
  virtual Status Reveal(const KeyRange& /*range*/) { return Status::Ok(); }
  /// Whether a checkpoint will soon have to move entries of this log from the journal into RocksDB, unless they are
  /// deleted first. Never suspends.
  virtual bool HoldsAgedEntries(RegionId /*region*/) { return false; }
  /// The stored values of consecutive Raft entries from `begin` on and before `end`, until they have `bytes_max`. They
  /// may end earlier, and there are none if the first is missing. Suspends.
  virtual Result<std::vector<Bytes>> ReadEntries(RegionId region, LogIndex begin, LogIndex end, size_t bytes_max);

  /// Never suspends.
  virtual EngineBacklog Backlog() { return {}; }
  /// Shows all further rows to `observer`, until it is called with null. Returns the last summary of the previous run's
  /// observer: empty for a new engine, and nothing if any row may have entered unobserved since. Never suspends.
  virtual std::optional<Bytes> Observe(RowObserver* /*observer*/) { return std::nullopt; }
  /// Grows when the deletions that an engine has been given were written out or compacted. Never suspends.
  virtual uint64_t Reclaims() { return 0; }
  /// How many reads have had to wait for the disk. Never suspends.
  virtual DiskReadCounts DiskReads() const { return {}; }
  /// Rewrites all files without what was deleted or overwritten, a few files at a time. Before each step it asks
  /// `has_room` for the bytes that it may write, and ends with kCancelled if not. One call at a time. Suspends.
  virtual Status Compact(FunctionRef<bool(uint64_t)> /*has_room*/) { return Status::Ok(); }
  /// Flushes, and compares the checksums of the files whose numbers are less than `below`, the highest first.
  /// `after_file` gets the number and the size of each, and may suspend. kCorruption names the first file that is
  /// damaged or stays unreadable. Errors of Flush. Suspends.
  virtual Status Scrub(uint64_t /*below*/, FunctionRef<void(uint64_t number, uint64_t bytes)> /*after_file*/) {
    return Status::Ok();
  }
};

}  // namespace orrery
