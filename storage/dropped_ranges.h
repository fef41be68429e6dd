#pragma once

#include <array>
#include <functional>
#include <memory>
#include <span>
#include <utility>
#include <vector>

#include "runtime/base/bytes.h"
#include "runtime/base/key_span.h"
#include "storage/column_family.h"
#include "storage/engine.h"
#include "storage/key_range.h"
#include "storage/pending_import.h"

namespace orrery {

/// Begins the keys of the records of unfinished drops, in ColumnFamily::kMeta. Such a record is a PendingImport without
/// rows. It sorts before the record of every snapshot, because release 0.4.0 completes the records in this order.
inline constexpr ByteView kDropPrefix{"s/import/\0\0\0\0\0\0\0\0drop", 21};

/// The ranges of the drop that `record` describes. kCorruption if it describes none.
Result<std::vector<KeyRange>> RangesOfDrop(const PendingImport& record);

/// The ranges whose rows are deleted, but may still lie in an engine's files (docs/internals/decisions/0029-drops.md).
/// Every reader must leave them out. Immutable, so threads may share it. Nothing suspends.
class DroppedRanges {
 public:
  /// `ranges` may overlap, and come in any order.
  explicit DroppedRanges(std::span<const KeyRange> ranges);

  /// The ranges of one family in order of key. They neither overlap nor adjoin.
  const std::vector<KeySpan>& spans(ColumnFamily family) const { return spans_[static_cast<size_t>(family)]; }
  /// The first of spans(family) that ends after `key`; null if none does.
  const KeySpan* From(ColumnFamily family, ByteView key) const;
  bool Contains(ColumnFamily family, ByteView key) const;
  bool Overlaps(const KeyRange& range) const;
  /// The parts of `range` that are not dropped, in order of key.
  std::vector<KeyRange> PartsLeft(const KeyRange& range) const;

 private:
  std::array<std::vector<KeySpan>, kColumnFamilyCount> spans_;
};

/// Makes an iterator over a range of one fixed state.
using IteratorMaker = std::function<std::unique_ptr<EngineIterator>(const KeyRange&)>;

/// Walks `parts`, which are in order of key, as if they were one range. It keeps `make`, and calls it for each part
/// that it enters.
std::unique_ptr<EngineIterator> NewIteratorOverParts(std::vector<KeyRange> parts, IteratorMaker make);

/// Walks `range` without the rows of `dropped`, which may be null. `make` is as for NewIteratorOverParts.
template <class Maker>
std::unique_ptr<EngineIterator> NewIteratorAround(const DroppedRanges* dropped, const KeyRange& range, Maker make) {
  if (dropped == nullptr || !dropped->Overlaps(range)) return make(range);
  return NewIteratorOverParts(dropped->PartsLeft(range), std::move(make));
}

}  // namespace orrery
