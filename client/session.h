#pragma once

#include <set>

#include "api/write_id.h"
#include "runtime/base/assert.h"
#include "runtime/base/ids.h"
#include "runtime/base/time.h"

namespace orrery {

/// The client's half of at-most-once writes: numbers for writes, and the lowest number whose answer is still awaited,
/// below which regions may forget. A client makes its sessions itself, and a new one every few minutes, because regions
/// forget old ones whole. Never suspends.
class Session {
 public:
  /// A write `window` or more ahead of the lowest unanswered one has to wait. Requires: at most kSessionWindow, which
  /// is how many numbers regions remember. `began` is when, by the client's own clock.
  Session(WriteSession name, Instant began, size_t window = kSessionWindow)
      : name_(name), began_(began), window_(window) {
    ORRERY_ASSERT(window > 0);
    ORRERY_ASSERT(window <= kSessionWindow);
  }

  /// \deprecated Sessions that stores gave an id. They number writes in the same way.
  Session() : Session(SessionId()) {}
  explicit Session(SessionId id, size_t window = kSessionWindow)
      : Session(WriteSession{.random = id.value()}, Instant(), window) {}
  SessionId id() const { return SessionId(name_.random); }
  bool open() const { return id().valid(); }

  const WriteSession& name() const { return name_; }
  Instant began() const { return began_; }

  /// Whether a new number fits into the window.
  bool HasRoom() const { return last_ + 2 - lowest_unanswered() <= window_; }
  /// A new number, awaited until Finish(number). Requires: HasRoom().
  uint64_t Begin() {
    const uint64_t number = ++last_;
    awaited_.insert(number);
    return number;
  }
  /// The answer is known, or nobody will ask for it again.
  void Finish(uint64_t number) { awaited_.erase(number); }

  uint64_t lowest_unanswered() const { return awaited_.empty() ? last_ + 1 : *awaited_.begin(); }
  /// The name of a write that has begun.
  WriteId IdOf(uint64_t number) const {
    return WriteId{.session = name_, .number = number, .lowest_unanswered = lowest_unanswered()};
  }

 private:
  WriteSession name_;
  Instant began_;
  uint64_t window_;
  uint64_t last_ = 0;
  std::set<uint64_t> awaited_;
};

}  // namespace orrery
