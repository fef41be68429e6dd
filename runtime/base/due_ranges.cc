#include "runtime/base/due_ranges.h"

#include <algorithm>
#include <bit>

#include "runtime/base/tunable_size.h"

namespace orrery {
namespace {

constexpr uint64_t kSlotMsMin = 2048;
constexpr uint64_t kPromptSlotMsMin = 256;
constexpr uint64_t kSlotsPerWait = 8;
/// More than Note can make.
constexpr size_t kSlotsMax = 1024;
/// For the slots together, and again for the ready keys. Coarsening so much takes a few milliseconds.
constexpr TunableSize kDueBytesMax("size.due_ranges.bytes", size_t{2} << 20);
constexpr TunableSize kOutlineSpansMax("size.due_ranges.outline_spans", 64);
constexpr size_t kOutlineKeyBytes = 32;

/// A span around [begin, end) whose bounds have at most `bytes` bytes.
KeySpan Shortened(ByteView begin, ByteView end, size_t bytes) {
  return {.begin = Bytes(begin.substr(0, bytes)),
          .end = end.size() <= bytes ? Bytes(end) : SpanOfPrefix(end.substr(0, bytes)).end};
}

}  // namespace

uint64_t DueRanges::SlotOf(uint64_t due_ms) const {
  due_ms = std::max(due_ms, now_ms_);
  const uint64_t width =
      std::max(is_prompt_ ? kPromptSlotMsMin : kSlotMsMin, std::bit_floor((due_ms - now_ms_) / kSlotsPerWait));
  return is_prompt_ && width > kPromptSlotMsMin ? due_ms & ~(width - 1) : due_ms | (width - 1);
}

void DueRanges::Note(const KeySpan& span, uint64_t due_ms) {
  NoteAt(span, now_ms_ == 0 ? kUnread : SlotOf(due_ms));
}

void DueRanges::SetPrompt(bool is_prompt) {
  if (std::exchange(is_prompt_, is_prompt) == is_prompt) return;
  const SpanSet noted = outline_;
  for (const auto& [begin, end] : noted.spans()) NoteUnread({.begin = begin, .end = end});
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
  outline_.Add(Shortened(span.begin, span.end, kOutlineKeyBytes - std::min(widenings_++, kOutlineKeyBytes - 1)));
  outline_changed_ = true;
}

void DueRanges::ShrinkOutline() {
  if (std::exchange(widenings_, 0) == 0 && !has_finished_) return;
  has_finished_ = false;
  SpanSet outline;
  const auto add = [&outline](const SpanSet& set) {
    for (const auto& [begin, end] : set.spans()) {
      outline.Add(Shortened(begin, end, kOutlineKeyBytes));
      if (kOutlineSpansMax.ReachedBy(outline.spans().size())) outline.Coarsen();
    }
  };
  add(ready_);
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

std::optional<Bytes> DueRanges::FirstNoted(const KeySpan& within, uint64_t first_ms, uint64_t last_ms) const {
  std::optional<Bytes> first;
  const auto search = [&](const SpanSet& set) {
    std::optional<KeySpan> found = set.FirstIn(within);
    if (found && (!first || found->begin < *first)) first = std::move(found->begin);
  };
  search(ready_);
  if (const auto unread = slots_.find(kUnread); unread != slots_.end()) search(unread->second);
  for (auto slot = slots_.lower_bound(first_ms); slot != slots_.end() && slot->first <= last_ms; ++slot) {
    search(slot->second);
  }
  return first;
}

}  // namespace orrery
