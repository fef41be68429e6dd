#include "server/redis/lua/pattern.h"

#include <cctype>

#include "server/redis/lua/interpreter.h"
#include "server/redis/lua/libraries.h"

namespace orrery::lua {
namespace {

/// Of nested choices: one for each repetition or capture that the match has passed.
constexpr int kMatchDepthMax = 5000;

/// Whether `byte` is what %`name` stands for.
bool InNamedClass(unsigned char byte, unsigned char name) {
  int member = 0;
  switch (std::tolower(name)) {
    case 'a': member = std::isalpha(byte); break;
    case 'c': member = std::iscntrl(byte); break;
    case 'd': member = std::isdigit(byte); break;
    case 'l': member = std::islower(byte); break;
    case 'p': member = std::ispunct(byte); break;
    case 's': member = std::isspace(byte); break;
    case 'u': member = std::isupper(byte); break;
    case 'w': member = std::isalnum(byte); break;
    case 'x': member = std::isxdigit(byte); break;
    case 'z': member = byte == 0 ? 1 : 0; break;
    default: return byte == name;
  }
  return (member != 0) == (name >= 'a');
}

/// `set`: what stands between the brackets.
bool InSet(unsigned char byte, ByteView set) {
  const bool negated = set.starts_with('^');
  for (set.remove_prefix(negated ? 1 : 0); !set.empty();) {
    const auto at = [set](size_t index) { return static_cast<unsigned char>(set[index]); };
    const size_t length = set[0] == '%' && set.size() > 1 ? 2 : set.size() > 2 && set[1] == '-' ? 3 : 1;
    if (length == 2 ? InNamedClass(byte, at(1)) : at(0) <= byte && byte <= at(length - 1)) return !negated;
    set.remove_prefix(length);
  }
  return negated;
}

}  // namespace

PatternMatcher::PatternMatcher(lua_State* state, ByteView text, ByteView pattern)
    : state_(state),
      interpreter_(Interpreter::Of(state)),
      text_(text),
      pattern_(pattern.substr(0, pattern.find('\0'))) {}

size_t PatternMatcher::MatchAt(size_t begin) {
  capture_count_ = 0;
  return Match(begin, 0, 0);
}

size_t PatternMatcher::EndOfClass(size_t item) const {
  if (pattern_[item] == '%') {
    if (item + 1 == pattern_.size()) luaL_error(state_, "malformed pattern (ends with '%%')");
    return item + 2;
  }
  if (pattern_[item] != '[') return item + 1;
  const size_t first = item + (PatternAt(item + 1) == '^' ? 2 : 1);
  for (size_t at = first; at < pattern_.size(); at += pattern_[at] == '%' ? 2 : 1) {
    if (pattern_[at] == ']' && at != first) return at + 1;
  }
  luaL_error(state_, "malformed pattern (missing ']')");
  return pattern_.size();
}

bool PatternMatcher::InClass(unsigned char byte, size_t item, size_t item_end) const {
  switch (pattern_[item]) {
    case '.': return true;
    case '%': return InNamedClass(byte, static_cast<unsigned char>(pattern_[item + 1]));
    case '[': return InSet(byte, pattern_.substr(item + 1, item_end - item - 2));
    default: return static_cast<unsigned char>(pattern_[item]) == byte;
  }
}

bool PatternMatcher::MatchesAt(size_t at, size_t item, size_t item_end) const {
  interpreter_.Spend(1 + (item_end - item) / 4);
  return at < text_.size() && InClass(static_cast<unsigned char>(text_[at]), item, item_end);
}

size_t PatternMatcher::Match(size_t at, size_t item, int depth) {
  if (depth > kMatchDepthMax) luaL_error(state_, "pattern too complex");
  interpreter_.Spend(1);
  while (item < pattern_.size() && at != kNoMatch) {
    const char first = pattern_[item];
    const char second = PatternAt(item + 1);
    if (first == '(' || first == ')') return MatchCapture(at, item, depth + 1);
    if (first == '$' && second == '\0') return at == text_.size() ? at : kNoMatch;
    if (first == '%' && (second == 'b' || second == 'f' || (second >= '0' && second <= '9'))) {
      at = MatchEscape(at, item);
      continue;
    }
    const size_t item_end = EndOfClass(item);
    const char suffix = PatternAt(item_end);
    if (suffix == '*' || suffix == '+' || suffix == '?' || suffix == '-') {
      return MatchRepeated(at, item, item_end, depth + 1);
    }
    at = MatchesAt(at, item, item_end) ? at + 1 : kNoMatch;
    item = item_end;
  }
  return at;
}

size_t PatternMatcher::MatchRepeated(size_t at, size_t item, size_t item_end, int depth) {
  const char suffix = pattern_[item_end];
  if (suffix == '-') {
    for (;; ++at) {
      const size_t end = Match(at, item_end + 1, depth);
      if (end != kNoMatch || !MatchesAt(at, item, item_end)) return end;
    }
  }
  size_t longest = 0;
  while ((suffix != '?' || longest == 0) && MatchesAt(at + longest, item, item_end)) ++longest;
  for (size_t choices = longest + (suffix == '+' ? 0 : 1); choices > 0; --choices, --longest) {
    if (const size_t end = Match(at + longest, item_end + 1, depth); end != kNoMatch) return end;
  }
  return kNoMatch;
}

size_t PatternMatcher::MatchCapture(size_t at, size_t item, int depth) {
  if (pattern_[item] == '(') {
    if (capture_count_ == captures_.size()) luaL_error(state_, "too many captures");
    const bool position = PatternAt(item + 1) == ')';
    captures_[capture_count_++] = {.kind = position ? Capture::Kind::kPosition : Capture::Kind::kOpen, .begin = at};
    const size_t end = Match(at, item + (position ? 2 : 1), depth);
    if (end == kNoMatch) --capture_count_;
    return end;
  }
  for (size_t i = capture_count_; i-- > 0;) {
    if (captures_[i].kind != Capture::Kind::kOpen) continue;
    captures_[i].kind = Capture::Kind::kClosed;
    captures_[i].end = at;
    const size_t end = Match(at, item + 1, depth);
    if (end == kNoMatch) captures_[i].kind = Capture::Kind::kOpen;
    return end;
  }
  luaL_error(state_, "invalid pattern capture");
  return kNoMatch;
}

size_t PatternMatcher::MatchEscape(size_t at, size_t& item) {
  const char kind = pattern_[item + 1];
  item += 2;
  if (kind == 'b') {
    if (item + 2 > pattern_.size()) luaL_error(state_, "unbalanced pattern");
    const char open = pattern_[item++];
    const char close = pattern_[item++];
    if (at == text_.size() || text_[at] != open) return kNoMatch;
    for (size_t unclosed = 1; ++at < text_.size();) {
      interpreter_.Spend(1);
      if (text_[at] == close && --unclosed == 0) return at + 1;
      if (text_[at] != close && text_[at] == open) ++unclosed;
    }
    return kNoMatch;
  }
  if (kind == 'f') {
    if (PatternAt(item) != '[') luaL_error(state_, "missing '[' after '%%f' in pattern");
    const size_t set = std::exchange(item, EndOfClass(item));
    interpreter_.Spend(item - set);
    const auto in_set = [&](size_t i) { return InClass(i < text_.size() ? text_[i] : 0, set, item); };
    return !in_set(at - 1) && in_set(at) ? at : kNoMatch;
  }
  const auto index = static_cast<size_t>(kind - '1');
  if (index >= capture_count_ || captures_[index].kind == Capture::Kind::kOpen)
    luaL_error(state_, "invalid capture index");
  if (captures_[index].kind == Capture::Kind::kPosition) return kNoMatch;
  const ByteView earlier = text_.substr(captures_[index].begin, captures_[index].end - captures_[index].begin);
  interpreter_.Spend(1 + earlier.size() / 16);
  return text_.substr(at).starts_with(earlier) ? at + earlier.size() : kNoMatch;
}

void PatternMatcher::PushCapture(size_t index, size_t begin, size_t end) {
  if (index >= capture_count_) {
    if (index != 0) luaL_error(state_, "invalid capture index");
    return PushBytes(state_, text_.substr(begin, end - begin));
  }
  const Capture& capture = captures_[index];
  if (capture.kind == Capture::Kind::kOpen) luaL_error(state_, "unfinished capture");
  if (capture.kind == Capture::Kind::kPosition)
    return lua_pushinteger(state_, static_cast<lua_Integer>(capture.begin + 1));
  PushBytes(state_, text_.substr(capture.begin, capture.end - capture.begin));
}

int PatternMatcher::PushCaptures(size_t begin, size_t end, bool or_whole) {
  const size_t count = capture_count_ == 0 && or_whole ? 1 : capture_count_;
  luaL_checkstack(state_, static_cast<int>(count), "too many captures");
  for (size_t i = 0; i < count; ++i) PushCapture(i, begin, end);
  return static_cast<int>(count);
}

}  // namespace orrery::lua
