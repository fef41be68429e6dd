#include "storage/cache/gap_iterator.h"

#include <algorithm>

#include "runtime/base/probe.h"
#include "storage/cache/read_cache_audit.h"

namespace orrery {
namespace {

/// About the cost of beginning a new stretch.
constexpr uint64_t kGapStepsMin = 32;

}  // namespace

GapIterator::GapIterator(RocksCore& core, KnownGaps& gaps, const KeyRange& range, const rocksdb::Snapshot* snapshot,
                         KnownGaps::View view)
    : core_(core),
      gaps_(gaps),
      family_(range.family),
      span_{range.begin, range.end},
      snapshot_(snapshot),
      view_(view),
      // Legal: every gap is as true as a long one.
      gap_steps_(core.runtime.probes.Buggify("storage.scan.short_gaps", 0.5) ? 0 : kGapStepsMin) {
  AuditGaps(core_, family_, span_, snapshot_, view_);
  gaps_.AddLearner();
  // Legal: another scan may stay open for ever. Recent puts are then kept, and older states can still teach gaps.
  if (core.runtime.probes.Buggify("storage.scan.lasting_learner", 0.1)) gaps_.AddLearner();
  ++core_.open_iterators;
}

GapIterator::~GapIterator() {
  gaps_.RemoveLearner();
  --core_.open_iterators;
}

KeySpan GapIterator::Within(ByteView begin, ByteView end) const {
  const bool ends_earlier = !end.empty() && (span_.end.empty() || end < span_.end);
  return {Bytes(std::max<ByteView>(begin, span_.begin)), Bytes(ends_earlier ? end : ByteView(span_.end))};
}

void GapIterator::Seek(ByteView key) {
  Walk(true, Within(key, ""));
}

void GapIterator::SeekForPrev(ByteView key) {
  Walk(false, Within("", Bytes(key) + '\0'));
}

void GapIterator::Next() {
  ORRERY_ASSERT(Valid() && forward_);
  rows_->Next();
  Stepped();
}

void GapIterator::Prev() {
  ORRERY_ASSERT(Valid() && !forward_);
  rows_->Prev();
  Stepped();
}

void GapIterator::Stepped() {
  LearnEmptySpans();
  if (rows_->Valid() || !rows_->status().ok()) return;
  if (std::optional<KeySpan> rest = Rest()) Walk(forward_, *std::move(rest));
}

std::optional<KeySpan> GapIterator::Rest() const {
  if (forward_) return stretch_.end == span_.end ? std::nullopt : std::optional(KeySpan{stretch_.end, span_.end});
  return stretch_.begin == span_.begin ? std::nullopt : std::optional(KeySpan{span_.begin, stretch_.begin});
}

void GapIterator::Walk(bool forward, KeySpan span) {
  forward_ = forward;
  for (std::optional<KeySpan> rest = std::move(span); rest; rest = Rest()) {
    rows_.reset();
    std::optional<KeySpan> stretch =
        forward ? gaps_.FirstStretch(*rest, view_, jumped_at_) : gaps_.LastStretch(*rest, view_, jumped_at_);
    if (stretch != rest) ORRERY_PROBE(core_.runtime.probes, "storage.scan.gap_jumped");
    if (!stretch) return;
    stretch_ = *std::move(stretch);
    rows_.emplace(core_, KeyRange{family_, stretch_.begin, stretch_.end}, snapshot_);
    if (rows_expected_ > 0) rows_->Expect(std::exchange(rows_expected_, 0));  // Later stretches may be much shorter.
    if (!fills_cache_) rows_->BypassCache();
    rows_->ReportEmptySpans(gap_steps_);
    forward ? rows_->SeekToFirst() : rows_->SeekToLast();
    LearnEmptySpans();
    if (rows_->Valid() || !rows_->status().ok()) return;
    if (gaps_.Touches(stretch_)) Learn(stretch_, 0);
  }
}

void GapIterator::Learn(const KeySpan& span, uint64_t dead_at) {
  gaps_.Learn(span, {.sequence = view_.sequence, .at = dead_at});
  AuditGaps(core_, family_, span, nullptr, {.sequence = core_.caches.sequence(), .at = UINT64_MAX});
}

void GapIterator::LearnEmptySpans() {
  std::vector<KeySpan>& spans = rows_->empty_spans();
  for (const KeySpan& span : spans) Learn(span, 0);
  spans.clear();
}

void GapIterator::NoteDead(ByteView begin, ByteView end, uint64_t dead_at, uint64_t rows) {
  ORRERY_ASSERT(dead_at <= view_.at);
  const KeySpan span = Within(begin, end);
  if (rows < gap_steps_ && !gaps_.Touches(span)) return;
  ORRERY_PROBE(core_.runtime.probes, "storage.scan.dead_rows_noted");
  // The caller has not seen what was jumped over, and those gaps may have been forgotten since.
  Learn(span, std::max({dead_at, jumped_at_, uint64_t{1}}));
}

}  // namespace orrery
