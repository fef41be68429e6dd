#pragma once

#include <map>
#include <optional>
#include <utility>
#include <vector>

#include "runtime/base/key_timers.h"
#include "runtime/base/span_set.h"

namespace orrery {

/// Schedules the keys that some background work must visit. It is a timing wheel whose slots are sets of keys. Its
/// memory is bounded, but it never forgets a key: when it is full, it joins the spans of a slot and so includes the
/// keys between them. Times are milliseconds since 1970. Spans need an upper end, and must not begin with the byte
/// 0xff. Nothing suspends.
///
///   Note...  ->  a slot  ->  Advance  ->  ready  ->  Finish
///
/// One worker calls Advance and Finish, so what is noted during its visit to a key is never finished by that visit.
/// Keys that must be visited on time get timers instead, which any number of other workers may fire.
class DueRanges {
 public:
  /// Two special slots.
  static constexpr uint64_t kUnread = 0;
  static constexpr uint64_t kNever = UINT64_MAX;

  /// Ready from `due_ms` on, later by up to two seconds or an eighth of the wait: so visits to a slot find many keys
  /// due. Before the first Advance it is NoteUnread.
  void Note(const KeySpan& span, uint64_t due_ms);
  /// Ready at `slot_ms`, or earlier if there are too many slots.
  void NoteAt(const KeySpan& span, uint64_t slot_ms);
  /// Nobody knows when these keys are due. They are ready at once, and their visitor notes what it finds.
  void NoteUnread(const KeySpan& span) { NoteAt(span, kUnread); }

  /// Makes the slots up to `now_ms` ready. The time never goes back.
  void Advance(uint64_t now_ms);
  /// Makes ready now what is noted in `within` for `due_ms` or sooner. It stays in its slot too, so a visitor need not
  /// note it again.
  void Anticipate(const KeySpan& within, uint64_t due_ms);
  uint64_t now_ms() const { return now_ms_; }
  const SpanSet& ready() const { return ready_; }
  /// Whether some of `span` was noted as unread, and is not finished.
  bool IsUnread(const KeySpan& span) const;
  bool has_unread() const { return !unread_.spans().empty() || slots_.contains(kUnread); }
  /// `span` was visited, and is no longer ready.
  void Finish(const KeySpan& span);

  /// For the rows that begin with `key`. If there is no room for a timer, these become ready somewhat before their
  /// time, and the visitor must set it again. If there is still none, they are ready late, by up to a sixteenth of
  /// their wait or a quarter of a second.
  void SetTimer(ByteView key, KeyTimers::Timer timer);
  /// As KeyTimers::Fire and KeyTimers::End. A key counts as noted until its visit has ended.
  std::vector<Bytes> FireTimers(uint64_t now_ms, size_t count) { return timers_.Fire(now_ms, count); }
  void EndTimer(ByteView key);

  /// Whether `key` is ready or in a slot. Timers do not count.
  bool IsNoted(ByteView key) const;
  /// All that is ready, in a slot or has a timer. It costs as much as the notes do.
  SpanSet AllNoted() const;

  /// A few short spans that contain all keys which are noted and not finished. It changes rarely, so that it can be
  /// stored with the writes that cause notes.
  const SpanSet& outline() const { return outline_; }
  bool TakeOutlineChange() { return std::exchange(outline_changed_, false); }
  /// Shrinks the outline to what is noted now. It then grows at most a few dozen times until the next call.
  void ShrinkOutline();

 private:
  uint64_t SlotOf(uint64_t due_ms) const;
  uint64_t SlotOfOverflow(KeyTimers::Timer timer) const;
  void FitReady();
  void WidenOutline(const KeySpan& span);
  void FitSlots();

  uint64_t now_ms_ = 0;
  std::map<uint64_t, SpanSet> slots_;
  size_t slot_bytes_ = 0;
  KeyTimers timers_;
  SpanSet ready_;
  SpanSet unread_;  ///< Of the ready keys.
  SpanSet outline_;
  size_t widenings_ = 0;       ///< Since ShrinkOutline.
  bool has_finished_ = false;  ///< Likewise.
  bool outline_changed_ = false;
};

}  // namespace orrery
