#pragma once

#include <optional>

#include "storage/cache/known_gaps.h"
#include "storage/rocks/rocks_iterator.h"

namespace orrery {

/// EngineSnapshot::NewScan on RocksDB. Walks the stretches between the known gaps, each with an iterator of its own,
/// and adds the gaps that it finds. Internal.
class GapIterator final : public EngineIterator {
 public:
  /// `snapshot` shows the state of `view`. It and `gaps` outlive the iterator.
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
  /// Goes to the first or last row of `span`.
  void Walk(bool forward, KeySpan span);
  /// After a step: goes on to the next stretch if this one has ended.
  void Stepped();
  /// What lies behind the present stretch.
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
  const uint64_t gap_steps_;  ///< A gap is worth knowing if it spares so many steps.
  uint32_t rows_expected_ = 0;
  bool fills_cache_ = true;
  bool forward_ = true;
  uint64_t jumped_at_ = 0;
  KeySpan stretch_;
  std::optional<RocksIterator> rows_;  ///< Of the stretch.
};

}  // namespace orrery
