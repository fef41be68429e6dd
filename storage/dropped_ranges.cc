#include "storage/dropped_ranges.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <utility>

#include "runtime/base/assert.h"
#include "runtime/base/status.h"

namespace orrery {
namespace {

class PartsIterator final : public EngineIterator {
 public:
  PartsIterator(std::vector<KeyRange> parts, IteratorMaker make) : parts_(std::move(parts)), make_(std::move(make)) {}

  void SeekToFirst() override {
    if (Enter(0)) rows_->SeekToFirst();
    SkipForward();
  }
  void SeekToLast() override {
    if (Enter(parts_.size() - 1)) rows_->SeekToLast();
    SkipBackward();
  }
  void Seek(ByteView key) override {
    const Bytes sought(key);  // The view may belong to the part that is left.
    const auto ends_before = [&](const KeyRange& part) { return !part.end.empty() && part.end <= sought; };
    if (Enter(CountOf(ends_before))) rows_->Seek(sought);
    SkipForward();
  }
  void SeekForPrev(ByteView key) override {
    const Bytes sought(key);
    if (Enter(CountOf([&](const KeyRange& part) { return part.begin <= sought; }) - 1)) rows_->SeekForPrev(sought);
    SkipBackward();
  }
  void Next() override {
    rows_->Next();
    SkipForward();
  }
  void Prev() override {
    rows_->Prev();
    SkipBackward();
  }

  bool Valid() const override { return rows_ != nullptr && rows_->Valid(); }
  ByteView key() const override { return rows_->key(); }
  ByteView value() const override { return rows_->value(); }
  Status status() const override { return rows_ == nullptr ? Status::Ok() : rows_->status(); }

  void Expect(uint32_t rows) override {
    expected_rows_ = rows;
    if (rows_ != nullptr) rows_->Expect(rows);
  }
  void BypassCache() override { bypasses_cache_ = true; }

 private:
  /// The number of parts at the front for which `holds` is true.
  size_t CountOf(const std::function<bool(const KeyRange&)>& holds) const {
    return static_cast<size_t>(std::ranges::partition_point(parts_, holds) - parts_.begin());
  }

  /// Returns false if there is no such part. The number before the first one wraps around, so it names none either.
  bool Enter(size_t part) {
    if (rows_ != nullptr && part == part_) return true;
    part_ = part;
    rows_ = part < parts_.size() ? make_(parts_[part]) : nullptr;
    if (rows_ == nullptr) return false;
    if (bypasses_cache_) rows_->BypassCache();
    if (expected_rows_ > 0) rows_->Expect(expected_rows_);
    return true;
  }

  bool HasEndedPart() const { return rows_ != nullptr && !rows_->Valid() && rows_->status().ok(); }
  void SkipForward() {
    while (HasEndedPart() && Enter(part_ + 1)) rows_->SeekToFirst();
  }
  void SkipBackward() {
    while (HasEndedPart() && Enter(part_ - 1)) rows_->SeekToLast();
  }

  const std::vector<KeyRange> parts_;
  const IteratorMaker make_;
  std::unique_ptr<EngineIterator> rows_;  ///< Walks parts_[part_]. Null before the first seek and beyond either end.
  size_t part_ = 0;
  uint32_t expected_rows_ = 0;
  bool bypasses_cache_ = false;
};

}  // namespace

Result<std::vector<KeyRange>> RangesOfDrop(const PendingImport& record) {
  std::vector<KeyRange> ranges;
  for (const PendingImport::File& file : record.files) {
    if (file.has_rows || !IsReplicated(file.range.family)) {
      return Status(StatusCode::kCorruption, "the record of a dropped range is malformed");
    }
    ranges.push_back(file.range);
  }
  return ranges;
}

DroppedRanges::DroppedRanges(std::span<const KeyRange> ranges) {
  std::vector<KeyRange> sorted(ranges.begin(), ranges.end());
  std::ranges::sort(sorted, {}, &KeyRange::begin);
  for (KeyRange& range : sorted) {
    KeySpan span{.begin = std::move(range.begin), .end = std::move(range.end)};
    if (span.empty()) continue;
    std::vector<KeySpan>& spans = spans_.at(static_cast<size_t>(range.family));
    if (spans.empty() || (!spans.back().end.empty() && spans.back().end < span.begin)) {
      spans.push_back(std::move(span));
    } else if (!spans.back().end.empty() && (span.end.empty() || spans.back().end < span.end)) {
      spans.back().end = std::move(span.end);
    }
  }
}

const KeySpan* DroppedRanges::From(ColumnFamily family, ByteView key) const {
  const auto ends_before = [&](const KeySpan& span) { return !span.end.empty() && span.end <= key; };
  const auto found = std::ranges::partition_point(spans(family), ends_before);
  return found == spans(family).end() ? nullptr : &*found;
}

bool DroppedRanges::Contains(ColumnFamily family, ByteView key) const {
  const KeySpan* const span = From(family, key);
  return span != nullptr && span->begin <= key;
}

bool DroppedRanges::Overlaps(const KeyRange& range) const {
  const KeySpan* const span = From(range.family, range.begin);
  return span != nullptr && span->Overlaps(range.begin, range.end);
}

std::vector<KeyRange> DroppedRanges::PartsLeft(const KeyRange& range) const {
  std::vector<KeyRange> parts;
  KeyRange rest = range;
  while (Overlaps(rest)) {
    const KeySpan& span = *From(rest.family, rest.begin);
    if (rest.begin < span.begin) parts.push_back({.family = rest.family, .begin = rest.begin, .end = span.begin});
    if (span.end.empty() || (!rest.end.empty() && rest.end <= span.end)) return parts;
    ORRERY_ASSERT(rest.begin < span.end);
    rest.begin = span.end;
  }
  parts.push_back(std::move(rest));
  return parts;
}

std::unique_ptr<EngineIterator> NewIteratorOverParts(std::vector<KeyRange> parts, IteratorMaker make) {
  return std::make_unique<PartsIterator>(std::move(parts), std::move(make));
}

}  // namespace orrery
