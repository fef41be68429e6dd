#pragma once

#include <array>
#include <cstddef>

#include "runtime/base/bytes.h"

struct lua_State;

namespace orrery::lua {

class Interpreter;

/// Matches a pattern of Lua 5.1 against one text, counting its steps against the script's limits. Runs on the
/// interpreter's side stack, and raises Lua errors for malformed patterns.
class PatternMatcher {
 public:
  static constexpr size_t kNoMatch = ByteView::npos;

  /// `pattern` has no anchor, and ends at its first zero byte. Both views outlive it.
  PatternMatcher(lua_State* state, ByteView text, ByteView pattern);

  /// The end of the match that begins at `begin`, or kNoMatch.
  size_t MatchAt(size_t begin);

  // After a match from `begin` up to `end`:

  /// Pushes all captures; returns how many. `or_whole`: the match stands in for them if there are none.
  int PushCaptures(size_t begin, size_t end, bool or_whole);
  /// `index` counts from 0. The match stands in for a missing first capture.
  void PushCapture(size_t index, size_t begin, size_t end);

 private:
  struct Capture {
    enum class Kind : uint8_t { kOpen, kClosed, kPosition } kind = Kind::kOpen;
    size_t begin = 0;
    size_t end = 0;
  };

  // `at` is an offset in the text and `item` one in the pattern. These return the end of the match, or kNoMatch.
  size_t Match(size_t at, size_t item, int depth);
  size_t MatchCapture(size_t at, size_t item, int depth);
  size_t MatchRepeated(size_t at, size_t item, size_t item_end, int depth);
  /// Of %b, %f and %1 to %9; moves `item` behind it. The end is that of this item alone.
  size_t MatchEscape(size_t at, size_t& item);

  /// The end of the single character, class or set at `item`.
  size_t EndOfClass(size_t item) const;
  bool InClass(unsigned char byte, size_t item, size_t item_end) const;
  bool MatchesAt(size_t at, size_t item, size_t item_end) const;
  /// Zero behind the end.
  char PatternAt(size_t item) const { return item < pattern_.size() ? pattern_[item] : '\0'; }

  lua_State* state_;
  Interpreter& interpreter_;
  ByteView text_;
  ByteView pattern_;
  std::array<Capture, 32> captures_;
  size_t capture_count_ = 0;
};

}  // namespace orrery::lua
