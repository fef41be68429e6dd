#include "runtime/base/due_ranges.h"

#include <algorithm>
#include <bit>

#include "runtime/base/tunable_size.h"

namespace orrery {
namespace {

constexpr uint64_t kSlotMsMin = 2048;
constexpr uint64_t kSlotsPerWait = 8;
constexpr uint64_t kOverflowSlotMsMin = 256;
constexpr uint64_t kOverflowSlotsPerWait = 16;
/// More than Note can make.
constexpr size_t kSlotsMax = 1024;
/// For the slots together, and again for the ready keys. Coarsening so much takes a few milliseconds.
constexpr TunableSize kDueBytesMax("size.due_ranges.bytes", size_t{2} << 20);
constexpr TunableSize kOutlineSpansMax("size.due_ranges.outline_spans", 64);
constexpr size_t kOutlineKeyBytes = 32;

}  // namespace

uint64_t DueRanges::SlotOf(uint64_t due_ms) const {
  due_ms = std::max(due_ms, now_ms_);
  return due_ms | (std::max(kSlotMsMin, std::bit_floor((due_ms - now_ms_) / kSlotsPerWait)) - 1);
}

void DueRanges::Note(const KeySpan& span, uint64_t due_ms) {
  NoteAt(span, now_ms_ == 0 ? kUnread : SlotOf(due_ms));
}

/// The slot does not depend on when it is asked for, so visits that set the same timers again add no further visits.
uint64_t DueRanges::SlotOfOverflow(KeyTimers::Timer timer) const {
  const uint64_t wait_ms = timer.due_ms - std::min(timer.due_ms, timer.since_ms);
  const uint64_t width = std::max(kOverflowSlotMsMin, std::bit_floor(wait_ms / kOverflowSlotsPerWait));
  const uint64_t early_end = (timer.due_ms - std::min(timer.due_ms, width / 2)) & ~(width - 1);
  return early_end > now_ms_ + 1 ? early_end - 1 : std::max(timer.due_ms, now_ms_) | (width - 1);
}

void DueRanges::SetTimer(ByteView key, KeyTimers::Timer timer) {
  if (!outline_.Contains(key)) WidenOutline(SpanOfPrefix(key));
  timers_.Set(key, timer, [this](ByteView late_key, KeyTimers::Timer late) {
    NoteAt(SpanOfPrefix(late_key), SlotOfOverflow(late));
  });
}

void DueRanges::EndTimer(ByteView key) {
  timers_.End(key);
  has_finished_ = true;
}

void DueRanges::NoteAt(const KeySpan& span, uint64_t slot_ms) {
  if (slots_.size() >= kSlotsMax && slots_.begin()->first < slot_ms) {
    slot_ms = std::prev(slots_.upper_bound(slot_ms))->first;
  }
  SpanSet& slot = slots_[slot_ms];
  const size_t bytes_before = slot.bytes();
  slot.Add(span);
  slot_bytes_ += slot.bytes() - bytes_before;
  if (slot.bytes() > bytes_before && kDueBytesMax.ReachedBy(slot_bytes_)) FitSlots();
  if (!outline_.Covers(span)) WidenOutline(span);
}

void DueRanges::FitSlots() {
  const auto count = [](const auto& slot) { return slot.second.spans().size(); };
  SpanSet& largest = std::ranges::max_element(slots_, {}, count)->second;
  slot_bytes_ -= largest.bytes();
  largest.Coarsen();
  slot_bytes_ += largest.bytes();
}

/// By a shorter prefix each time, so that a stream of similar keys is soon inside.
void DueRanges::WidenOutline(const KeySpan& span) {
  outline_.Add(ShortenedSpan(span.begin, span.end, kOutlineKeyBytes - std::min(widenings_++, kOutlineKeyBytes - 1)));
  outline_changed_ = true;
}

void DueRanges::ShrinkOutline() {
  if (std::exchange(widenings_, 0) == 0 && !has_finished_) return;
  has_finished_ = false;
  SpanSet outline;
  const auto add = [&outline](const SpanSet& set) {
    for (const auto& [begin, end] : set.spans()) {
      outline.Add(ShortenedSpan(begin, end, kOutlineKeyBytes));
      if (kOutlineSpansMax.ReachedBy(outline.spans().size())) outline.Coarsen();
    }
  };
  add(ready_);
  add(timers_.Prefixes(kOutlineKeyBytes, kOutlineSpansMax.Get()));
  for (const auto& [slot_ms, slot] : slots_) add(slot);
  outline_changed_ |= outline.spans() != outline_.spans();
  outline_ = std::move(outline);
}

void DueRanges::Advance(uint64_t now_ms) {
  now_ms_ = std::max(now_ms_, now_ms);
  for (auto slot = slots_.begin(); slot != slots_.end() && slot->first <= now_ms_; slot = slots_.erase(slot)) {
    slot_bytes_ -= slot->second.bytes();
    if (slot->first == kUnread) unread_.Add(slot->second);
    ready_.Add(slot->second);
    FitReady();
  }
}

void DueRanges::Anticipate(const KeySpan& within, uint64_t due_ms) {
  const auto last = slots_.upper_bound(SlotOf(due_ms));
  for (auto slot = slots_.begin(); slot != last; ++slot) {
    KeySpan rest = within;
    while (const std::optional<KeySpan> found = slot->second.FirstIn(rest)) {
      ready_.Add(*found);
      rest.begin = found->end;
    }
    FitReady();
  }
}

void DueRanges::FitReady() {
  if (kDueBytesMax.ReachedBy(ready_.bytes())) ready_.Coarsen();
}

bool DueRanges::IsUnread(const KeySpan& span) const {
  const auto waiting = slots_.find(kUnread);
  return unread_.FirstIn(span) || (waiting != slots_.end() && waiting->second.FirstIn(span));
}

void DueRanges::Finish(const KeySpan& span) {
  ready_.Remove(span);
  unread_.Remove(span);
  has_finished_ = true;
}

bool DueRanges::IsNoted(ByteView key) const {
  return ready_.Contains(key) ||
         std::ranges::any_of(slots_, [key](const auto& slot) { return slot.second.Contains(key); });
}

SpanSet DueRanges::AllNoted() const {
  SpanSet all = timers_.Prefixes(SIZE_MAX, SIZE_MAX);
  all.Add(ready_);
  for (const auto& [slot_ms, slot] : slots_) all.Add(slot);
  return all;
}

}  // namespace orrery
