#include "runtime/base/key_timers.h"

#include <algorithm>

#include "runtime/base/assert.h"
#include "runtime/base/tunable_size.h"

namespace orrery {
namespace {

constexpr TunableSize kTimerBytesMax("size.key_timers.bytes", size_t{32} << 20);
constexpr size_t kTimerOverheadBytes = 176;
constexpr uint64_t kNoTimer = UINT64_MAX;

}  // namespace

void KeyTimers::Set(ByteView key, Timer timer, FunctionRef<void(ByteView key, Timer timer)> overflow) {
  auto entry = entries_.lower_bound(key);
  if (entry == entries_.end() || entry->first != key) {
    const size_t bytes = kTimerOverheadBytes + key.size();
    const bool is_last = waiting_.empty() || waiting_.rbegin()->first <= timer.due_ms;
    if (is_last && kTimerBytesMax.ReachedBy(bytes_ + bytes)) return overflow(key, timer);
    entry = entries_.emplace_hint(entry, key, Entry{.timer = timer});
    bytes_ += bytes;
  } else if (entry->second.timer.due_ms <= timer.due_ms) {
    return;
  } else {
    waiting_.erase({entry->second.timer.due_ms, key});
    entry->second.timer = timer;
  }
  if (!entry->second.is_visited) waiting_.emplace(timer.due_ms, entry->first);
  while (!waiting_.empty() && kTimerBytesMax.ReachedBy(bytes_)) {
    const auto last = entries_.find(waiting_.rbegin()->second);
    overflow(last->first, last->second.timer);
    waiting_.erase(std::prev(waiting_.end()));
    Erase(last);
  }
}

void KeyTimers::Erase(Entries::iterator entry) {
  bytes_ -= kTimerOverheadBytes + entry->first.size();
  entries_.erase(entry);
}

std::vector<Bytes> KeyTimers::Fire(uint64_t now_ms, size_t count) {
  std::vector<Bytes> keys;
  for (; keys.size() < count && !waiting_.empty() && next_ms() <= now_ms; waiting_.erase(waiting_.begin())) {
    keys.emplace_back(waiting_.begin()->second);
    entries_.at(keys.back()) = {.timer = {.due_ms = kNoTimer}, .is_visited = true};
  }
  std::ranges::sort(keys);
  return keys;
}

void KeyTimers::End(ByteView key) {
  const auto entry = entries_.find(key);
  ORRERY_ASSERT(entry != entries_.end() && entry->second.is_visited);
  if (entry->second.timer.due_ms == kNoTimer) return Erase(entry);
  entry->second.is_visited = false;
  waiting_.emplace(entry->second.timer.due_ms, entry->first);
}

SpanSet KeyTimers::Prefixes(size_t bytes, size_t count) const {
  for (;; --bytes) {
    SpanSet prefixes;
    auto entry = entries_.begin();
    for (size_t found = 0; entry != entries_.end() && (found < count || bytes == 1); ++found) {
      const KeySpan span = SpanOfPrefix(ByteView(entry->first).substr(0, bytes));
      prefixes.Add(span);
      entry = entries_.lower_bound(span.end);
    }
    if (entry == entries_.end()) return prefixes;
  }
}

}  // namespace orrery
