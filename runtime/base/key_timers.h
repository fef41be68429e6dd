#pragma once

#include <map>
#include <set>
#include <utility>
#include <vector>

#include "runtime/base/function_ref.h"
#include "runtime/base/span_set.h"

namespace orrery {

/// Holds at most one timer for each key. When its bounded memory is full, it keeps those that are due first. Times are
/// milliseconds since 1970. Nothing suspends.
///
///   Set  ->  waiting  ->  Fire  ->  being visited  ->  End
class KeyTimers {
 public:
  struct Timer {
    uint64_t due_ms = 0;
    uint64_t since_ms = 0;  ///< When its wait began.
  };

  KeyTimers() = default;
  KeyTimers(const KeyTimers&) = delete;
  KeyTimers& operator=(const KeyTimers&) = delete;

  /// Of two timers for one key the earlier stays. `overflow` gets those that no longer fit, which may include this one.
  void Set(ByteView key, Timer timer, FunctionRef<void(ByteView key, Timer timer)> overflow);
  /// Takes up to `count` timers that are due by `now_ms`, the earliest first, and returns their keys in order.
  std::vector<Bytes> Fire(uint64_t now_ms, size_t count);
  /// The visit to a fired key is over. A timer that was set for the key meanwhile begins to wait.
  void End(ByteView key);

  /// When the first waiting timer is due; UINT64_MAX if there is none.
  uint64_t next_ms() const { return waiting_.empty() ? UINT64_MAX : waiting_.begin()->first; }
  /// The spans of the prefixes of all keys that wait or are being visited. Prefixes have at most `bytes` bytes, and are
  /// as short as it takes to have at most `count` of them, which is positive, or a single byte.
  SpanSet Prefixes(size_t bytes, size_t count) const;

 private:
  struct Entry {
    Timer timer;
    bool is_visited = false;
  };
  using Entries = std::map<Bytes, Entry, std::less<>>;

  void Erase(Entries::iterator entry);

  Entries entries_;
  std::set<std::pair<uint64_t, ByteView>> waiting_;  ///< The views are of the keys of `entries_`.
  size_t bytes_ = 0;
};

}  // namespace orrery
