#include "server/redis/data/glob.h"

#include <algorithm>

#include "server/redis/data/large_containers.h"

namespace orrery {
namespace {

/// Whether `byte` is in the class whose first byte behind '[' is at `*at`. `*at` moves to the closing bracket, or to
/// the end.
bool InClass(ByteView pattern, size_t* at, char byte) {
  const bool inverted = *at < pattern.size() && pattern[*at] == '^';
  if (inverted) ++*at;
  bool found = false;
  size_t steps = 0;
  for (; *at < pattern.size() && pattern[*at] != ']'; ++*at) {
    YieldInByteLoop(steps++);
    if (pattern[*at] == '\\' && *at + 1 < pattern.size()) ++*at;
    auto low = static_cast<uint8_t>(pattern[*at]);
    uint8_t high = low;
    if (*at + 2 < pattern.size() && pattern[*at + 1] == '-') {
      high = static_cast<uint8_t>(pattern[*at + 2]);
      *at += 2;
    }
    if (low > high) std::swap(low, high);
    const auto value = static_cast<uint8_t>(byte);
    found |= value >= low && value <= high;
  }
  return found != inverted;
}

/// Whether the piece of the pattern at `*at`, which is no star, describes `byte`. `*at` moves behind it.
bool MatchesOne(ByteView pattern, size_t* at, char byte) {
  const char piece = pattern[(*at)++];
  if (piece == '?') return true;
  if (piece == '[') {
    const bool matches = InClass(pattern, at, byte);
    *at = std::min(*at + 1, pattern.size());
    return matches;
  }
  if (piece == '\\' && *at < pattern.size()) return pattern[(*at)++] == byte;
  return piece == byte;
}

}  // namespace

bool MatchesGlob(ByteView pattern, ByteView text) {
  size_t at = 0;
  size_t in_text = 0;
  // Where to go on if what follows the last star does not match here.
  size_t star = ByteView::npos;
  size_t star_text = 0;
  for (size_t steps = 0; in_text < text.size(); ++steps) {
    YieldInByteLoop(steps);
    if (at < pattern.size() && pattern[at] == '*') {
      star = ++at;
      star_text = in_text;
    } else if (at < pattern.size() && MatchesOne(pattern, &at, text[in_text])) {
      ++in_text;
    } else if (star != ByteView::npos) {
      at = star;
      in_text = ++star_text;
    } else {
      return false;
    }
  }
  for (; at < pattern.size() && pattern[at] == '*'; ++at) YieldInByteLoop(at);
  return at == pattern.size();
}

}  // namespace orrery
