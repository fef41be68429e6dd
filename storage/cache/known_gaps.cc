#include "storage/cache/known_gaps.h"

#include <algorithm>
#include <vector>

#include "runtime/base/assert.h"
#include "runtime/base/tunable_size.h"
#include "storage/cache/version_keys.h"

namespace orrery {
namespace {

/// Of a map entry, beside its keys.
constexpr size_t kGapEntryBytes = 128;
/// A longer chain of adjoining gaps is shortened by the scan that meets it.
constexpr TunableSize kGapChainMax("size.storage.gap_chain", 32);
/// At most so many of them stay apart.
constexpr size_t kNewGapsKept = 8;

bool IsBeforeEnd(ByteView key, ByteView end) {
  return end.empty() || key < end;
}

bool HoldsFor(KnownGaps::View gap, KnownGaps::View reader) {
  return gap.sequence <= reader.sequence && gap.at <= reader.at;
}

uint64_t NthSmallest(std::vector<uint64_t>& numbers, size_t index) {
  const auto nth = numbers.begin() + static_cast<ptrdiff_t>(index);
  std::nth_element(numbers.begin(), nth, numbers.end());
  return *nth;
}

}  // namespace

KnownGaps::Gaps::iterator KnownGaps::FirstEndingAfter(ByteView key) {
  const auto next = gaps_.upper_bound(key);
  return next != gaps_.begin() && IsBeforeEnd(key, std::prev(next)->second.end) ? std::prev(next) : next;
}

void KnownGaps::Add(Bytes begin, Gap gap) {
  ORRERY_ASSERT(IsBeforeEnd(begin, gap.end));
  bytes_ += kGapEntryBytes + begin.size() + gap.end.size();
  const bool is_new = gaps_.emplace(std::move(begin), std::move(gap)).second;
  ORRERY_ASSERT(is_new);
}

KnownGaps::Gaps::iterator KnownGaps::Erase(Gaps::iterator gap) {
  bytes_ -= kGapEntryBytes + gap->first.size() + gap->second.end.size();
  return gaps_.erase(gap);
}

void KnownGaps::Cut(ByteView begin, ByteView end) {
  for (auto gap = FirstEndingAfter(begin); gap != gaps_.end() && IsBeforeEnd(gap->first, end);) {
    Bytes gap_begin = gap->first;
    Gap whole = gap->second;
    gap = Erase(gap);
    if (gap_begin < begin) Add(std::move(gap_begin), {.end = Bytes(begin), .from = whole.from, .used = whole.used});
    if (!end.empty() && IsBeforeEnd(end, whole.end)) return Add(Bytes(end), std::move(whole));
  }
}

/// With all its versions: a gap that kept only the older ones would hide the deletion and not what it deleted.
void KnownGaps::CutKey(ByteView key) {
  const size_t version_bytes = key.size() < version_bytes_ ? 0 : version_bytes_;
  const ByteView begin = WithoutVersion(key, version_bytes);
  const auto gap = FirstEndingAfter(begin);
  if (gap == gaps_.end() || (gap->first > begin && !gap->first.starts_with(begin))) return;
  Cut(begin, BehindVersions(begin, version_bytes));
}

void KnownGaps::OnPut(ByteView key, uint64_t sequence) {
  if (!gaps_.empty()) {
    CutKey(key);
    Shrink();
  }
  if (learners_ > 0 && recent_bytes_ < bytes_max_) {
    if (recent_puts_.insert_or_assign(Bytes(key), sequence).second) recent_bytes_ += kGapEntryBytes + key.size();
    return;
  }
  recent_puts_.clear();
  recent_bytes_ = 0;
  recent_from_ = sequence;
}

/// Closes the hole that a short-lived row, such as a lock, has left between two gaps.
void KnownGaps::OnDelete(ByteView key, uint64_t sequence) {
  if (gaps_.empty() || version_bytes_ != 0) return;
  const KeySpan span{.begin = Bytes(key), .end = Bytes(key) + '\0'};
  if (!Touches(span)) return;
  Fill(span, {.sequence = sequence});
  Shrink();
}

void KnownGaps::OnReplaced(const KeySpan& span, uint64_t sequence) {
  if (IsBeforeEnd(span.begin, span.end)) Cut(span.begin, span.end);
  recent_from_ = sequence;
}

void KnownGaps::RemoveLearner() {
  ORRERY_ASSERT(learners_ > 0);
  --learners_;
}

bool KnownGaps::Touches(const KeySpan& span) const {
  const auto next = span.end.empty() ? gaps_.end() : gaps_.upper_bound(span.end);
  if (next == gaps_.begin()) return false;
  const Bytes& end = std::prev(next)->second.end;
  return end.empty() || end >= span.begin;
}

/// Gaps that are there stay as they are, so that older readers can still use them.
void KnownGaps::Fill(const KeySpan& span, View view) {
  Bytes begin = span.begin;
  for (auto gap = FirstEndingAfter(begin); gap != gaps_.end() && IsBeforeEnd(gap->first, span.end); ++gap) {
    if (begin < gap->first) Add(std::move(begin), {.end = gap->first, .from = view, .used = ++uses_});
    if (gap->second.end.empty()) return;
    begin = gap->second.end;
  }
  if (IsBeforeEnd(begin, span.end)) Add(std::move(begin), {.end = span.end, .from = view, .used = ++uses_});
}

void KnownGaps::Learn(const KeySpan& span, View view) {
  if (view.sequence < recent_from_ || !IsBeforeEnd(span.begin, span.end)) return;
  Fill(span, view);
  for (auto put = recent_puts_.lower_bound(span.begin); put != recent_puts_.end(); ++put) {
    if (!IsBeforeEnd(put->first, span.end)) break;
    if (put->second > view.sequence) CutKey(put->first);
  }
  Shrink();
}

std::optional<KeySpan> KnownGaps::FirstStretch(KeySpan span, View view, uint64_t& jumped_at) {
  if (!IsBeforeEnd(span.begin, span.end)) return std::nullopt;
  const auto first = FirstEndingAfter(span.begin);
  size_t jumped = 0;
  bool is_covered = false;
  for (auto gap = first; gap != gaps_.end() && !is_covered && IsBeforeEnd(gap->first, span.end); ++gap) {
    if (!HoldsFor(gap->second.from, view)) continue;
    if (gap->first > span.begin) {
      span.end = gap->first;
      break;
    }
    ++jumped;
    gap->second.used = ++uses_;
    jumped_at = std::max(jumped_at, gap->second.from.at);
    span.begin = gap->second.end;
    is_covered = span.begin.empty() || !IsBeforeEnd(span.begin, span.end);
  }
  if (kGapChainMax.Cap(jumped) < jumped) JoinOlder(first, jumped);
  return is_covered ? std::nullopt : std::optional(std::move(span));
}

std::optional<KeySpan> KnownGaps::LastStretch(KeySpan span, View view, uint64_t& jumped_at) {
  if (!IsBeforeEnd(span.begin, span.end)) return std::nullopt;
  auto gap = span.end.empty() ? gaps_.end() : gaps_.lower_bound(span.end);
  auto first = gap;
  size_t jumped = 0;
  bool is_covered = false;
  while (gap != gaps_.begin() && !is_covered) {
    const Bytes& end = (--gap)->second.end;
    if (!IsBeforeEnd(span.begin, end)) break;
    if (!HoldsFor(gap->second.from, view)) continue;
    if (!end.empty() && IsBeforeEnd(end, span.end)) {
      span.begin = end;
      break;
    }
    ++jumped;
    first = gap;
    gap->second.used = ++uses_;
    jumped_at = std::max(jumped_at, gap->second.from.at);
    span.end = gap->first;
    is_covered = span.end <= span.begin;
  }
  if (kGapChainMax.Cap(jumped) < jumped) JoinOlder(first, jumped);
  return is_covered ? std::nullopt : std::optional(std::move(span));
}

/// A joined gap holds only from the later of its parts, so the newest stay apart for readers that are under way.
void KnownGaps::JoinOlder(Gaps::iterator first, size_t count) {
  std::vector<uint64_t> sequences;
  for (auto gap = first; sequences.size() < count; ++gap) sequences.push_back(gap->second.from.sequence);
  const uint64_t old = NthSmallest(sequences, count - std::min(count, kNewGapsKept + 1));
  for (auto gap = first; count > 1; --count) {
    const auto next = std::next(gap);
    Gap& left = gap->second;
    const Gap& right = next->second;
    if (left.end != next->first || std::max(left.from.sequence, right.from.sequence) > old) {
      gap = next;
      continue;
    }
    bytes_ = bytes_ + right.end.size() - left.end.size();
    left = {.end = right.end,
            .from = {std::max(left.from.sequence, right.from.sequence), std::max(left.from.at, right.from.at)},
            .used = std::max(left.used, right.used)};
    Erase(next);
  }
}

void KnownGaps::Shrink() {
  if (bytes_ <= bytes_max_) return;
  JoinOlder(gaps_.begin(), gaps_.size());
  while (bytes_ > bytes_max_ / 8 * 7) {
    std::vector<uint64_t> uses;
    for (const auto& [begin, gap] : gaps_) uses.push_back(gap.used);
    const uint64_t stale = NthSmallest(uses, uses.size() / 2);
    for (auto gap = gaps_.begin(); gap != gaps_.end();) gap = gap->second.used <= stale ? Erase(gap) : std::next(gap);
  }
}

}  // namespace orrery
