#pragma once

#include <optional>

#include "storage/cache/known_gaps.h"
#include "storage/rocks/rocks_iterator.h"

namespace orrery {

/// Implements EngineSnapshot::NewScan on RocksDB. It skips the ranges that KnownGaps knows to be empty, reads each
/// stretch between them with a new RocksDB iterator, and records the new gaps that it finds. Internal.
class GapIterator final : public EngineIterator {
 public:
  /// `snapshot` must be the engine state that `view` names. `snapshot` and `gaps` must outlive the iterator.
  GapIterator(RocksCore& core, KnownGaps& gaps, const KeyRange& range, const rocksdb::Snapshot* snapshot,
              KnownGaps::View view);
  ~GapIterator() override;

  void SeekToFirst() override { Walk(true, span_); }
  void SeekToLast() override { Walk(false, span_); }
  void Seek(ByteView key) override;
  void SeekForPrev(ByteView key) override;
  void Next() override;
  void Prev() override;
  bool Valid() const override { return rows_ && rows_->Valid(); }
  ByteView key() const override { return rows_->key(); }
  ByteView value() const override { return rows_->value(); }
  Status status() const override { return rows_ ? rows_->status() : Status::Ok(); }
  void Expect(uint32_t rows) override { rows_expected_ = rows; }
  void BypassCache() override { fills_cache_ = false; }
  void NoteDead(ByteView begin, ByteView end, uint64_t dead_at, uint64_t rows) override;

 private:
  /// Moves to the first row of `span` if `forward` is set, and otherwise to its last row.
  void Walk(bool forward, KeySpan span);
  /// Called after each step. Moves on to the next stretch between gaps if the current one has ended.
  void Stepped();
  /// The part of the range beyond the current stretch, in the scan's direction; nullopt if nothing is left.
  std::optional<KeySpan> Rest() const;
  void Learn(const KeySpan& span, uint64_t dead_at);
  void LearnEmptySpans();
  KeySpan Within(ByteView begin, ByteView end) const;

  RocksCore& core_;
  KnownGaps& gaps_;
  const ColumnFamily family_;
  const KeySpan span_;
  const rocksdb::Snapshot* const snapshot_;
  const KnownGaps::View view_;
  const uint64_t gap_steps_;  ///< A new gap is recorded only if it saves at least this many iterator steps.
  uint32_t rows_expected_ = 0;
  bool fills_cache_ = true;
  bool forward_ = true;
  uint64_t jumped_at_ = 0;
  KeySpan stretch_;
  /// The iterator over `stretch_`; absent before the first seek, or if only gaps remain.
  std::optional<RocksIterator> rows_;
};

}  // namespace orrery
