#pragma once

#include <rocksdb/iterator.h>
#include <rocksdb/options.h>

#include <functional>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "storage/cache/known_gaps.h"
#include "storage/rocks/rocks_core.h"

namespace orrery {

/// EngineIterator on RocksDB. Rows are fetched in portions by jobs of lane kRead; the first ones on the loop, if they
/// are in the block cache or the page cache.
///
/// In RocksDB 7.8 an iterator that is moved again after it could not read a block silently leaves out the rows of that
/// block. So an iterator on the loop serves once, and one that met an error is thrown away. Internal.
class RocksIterator final : public EngineIterator {
 public:
  /// `snapshot` must outlive the iterator.
  RocksIterator(RocksCore& core, KeyRange range, const rocksdb::Snapshot* snapshot);
  ~RocksIterator() override;

  /// As EngineSnapshot::GetNewest. It is the only seek by prefix, which skips the tables whose filters lack the key.
  static Result<std::optional<EngineVersion>> ReadNewest(RocksCore& core, const rocksdb::Snapshot* snapshot,
                                                         ByteView row_key);

  void SeekToFirst() override;
  void SeekToLast() override;
  void Seek(ByteView key) override;
  void SeekForPrev(ByteView key) override;
  void Next() override;
  void Prev() override;
  bool Valid() const override { return at_ < rows_.size(); }
  ByteView key() const override;
  ByteView value() const override;
  Status status() const override { return status_; }
  void Expect(uint32_t rows) override;
  void BypassCache() override { fills_cache_ = false; }

  /// From now on, adds to empty_spans() where it has taken at least `steps` steps from one row to the next. Only for
  /// a walk that begins at an end of its range and keeps its direction.
  void ReportEmptySpans(uint64_t steps) { span_steps_ = steps; }
  std::vector<KeySpan>& empty_spans() { return empty_spans_; }
  /// Leaves out the tables, with their deletions, for which `skips` returns true. It is called on any thread. Call this
  /// before the first seek, and walk only forward: RocksDB would visit every skipped table before the lower bound.
  void SkipTables(std::function<bool(const rocksdb::TableProperties&)> skips) { filter_.skips = std::move(skips); }

 private:
  enum class From : uint8_t { kEdge, kKey, kBesideKey };
  /// Where a portion begins and which way it goes.
  struct Start {
    bool forward;
    From from;
    Bytes key;
  };
  struct Row {
    size_t offset;
    size_t key_bytes;
    size_t value_bytes;
  };
  /// The tables that the walk leaves out.
  struct TableFilter {
    std::function<bool(const rocksdb::TableProperties&)> skips;  ///< Empty if all tables are read.
    bool has_skipped = false;                                    ///< True if the present portion has skipped a table.
  };
  void Restart(Start start);
  uint32_t NextPortionRows();
  void Refill(const Start& start);
  bool FillFromMemory(const Start& start);
  // Inside RocksDB.
  void Fill(const Start& start);
  void Take(rocksdb::Iterator& rows, const Start& start, bool is_positioned);
  void Position(rocksdb::Iterator& rows, const Start& start);
  void AddEmptySpan(const rocksdb::Iterator& rows, const Start& start);
  std::unique_ptr<rocksdb::Iterator> Make(rocksdb::ReadOptions read);
  Bytes LastKey() const { return Bytes(KeyOf(rows_.back())); }
  ByteView KeyOf(const Row& row) const { return ByteView(buffer_).substr(row.offset, row.key_bytes); }

  RocksCore& core_;
  KeyRange range_;
  rocksdb::Range bounds_;  ///< Points into `range_`.
  const rocksdb::Snapshot* snapshot_;
  bool fills_cache_ = true;
  bool seeks_by_prefix_ = false;
  TableFilter filter_;
  std::unique_ptr<rocksdb::Iterator> source_;
  bool looks_ahead_ = true;  ///< The last portion ended with a step behind its last row.
  bool was_slow_ = false;    ///< Buggify has delayed a portion.
  bool continues_ = false;   ///< It stands where the next portion begins.

  Bytes buffer_;
  std::vector<Row> rows_;
  size_t at_ = 0;
  bool forward_ = true;
  bool ended_ = true;  ///< Nothing follows the buffered rows.
  uint32_t rows_expected_ = 0;
  uint32_t unexpected_rows_ = 0;  ///< Of the last portion that nobody had asked for.
  uint32_t portion_rows_ = 0;
  int portions_ = 0;    ///< Since the last seek.
  uint64_t steps_ = 0;  ///< Of this portion.
  uint64_t span_steps_ = UINT64_MAX;
  std::vector<KeySpan> empty_spans_;
  rocksdb::Status rocks_status_;
  Status status_;
};

}  // namespace orrery
