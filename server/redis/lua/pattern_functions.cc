// string.find, match, gmatch and gsub over PatternMatcher.

#include <cstring>

#include "server/redis/lua/output.h"
#include "server/redis/lua/pattern.h"

namespace orrery::lua {
namespace {

/// Removes a leading ^ and says whether there was one.
bool TakeAnchor(ByteView& pattern) {
  const bool anchored = pattern.starts_with('^');
  pattern.remove_prefix(anchored ? 1 : 0);
  return anchored;
}

void PushSpan(lua_State* state, size_t begin, size_t end) {
  lua_pushinteger(state, static_cast<lua_Integer>(begin + 1));
  lua_pushinteger(state, static_cast<lua_Integer>(end));
}

int Search(lua_State* state, bool find) {
  const ByteView text = CheckBytes(state, 1);
  ByteView pattern = CheckBytes(state, 2);
  const auto size = static_cast<lua_Integer>(text.size());
  const lua_Integer first = luaL_optinteger(state, 3, 1);
  auto begin = static_cast<size_t>(std::clamp<lua_Integer>(first < 0 ? first + size : first - 1, 0, size));
  if (find && (lua_toboolean(state, 4) != 0 || std::strpbrk(pattern.data(), "^$*+?.([%-") == nullptr)) {
    const void* found = memmem(text.data() + begin, text.size() - begin, pattern.data(), pattern.size());
    const size_t at =
        found == nullptr ? text.size() : static_cast<size_t>(static_cast<const char*>(found) - text.data());
    Interpreter::Of(state).Spend((at - begin + pattern.size()) / 16);
    found == nullptr ? lua_pushnil(state) : PushSpan(state, at, at + pattern.size());
    return found == nullptr ? 1 : 2;
  }
  const bool anchored = TakeAnchor(pattern);
  PatternMatcher matcher(state, text, pattern);
  for (const size_t last = anchored ? begin : text.size(); begin <= last; ++begin) {
    const size_t end = matcher.MatchAt(begin);
    if (end == PatternMatcher::kNoMatch) continue;
    if (find) PushSpan(state, begin, end);
    return matcher.PushCaptures(begin, end, !find) + (find ? 2 : 0);
  }
  lua_pushnil(state);
  return 1;
}

/// Upvalues: the text, the pattern, the next offset.
int NextMatch(lua_State* state) {
  const ByteView text = BytesAt(state, lua_upvalueindex(1));
  PatternMatcher matcher(state, text, BytesAt(state, lua_upvalueindex(2)));
  for (auto begin = static_cast<size_t>(lua_tointeger(state, lua_upvalueindex(3))); begin <= text.size(); ++begin) {
    const size_t end = matcher.MatchAt(begin);
    if (end == PatternMatcher::kNoMatch) continue;
    lua_pushinteger(state, static_cast<lua_Integer>(std::max(end, begin + 1)));
    lua_replace(state, lua_upvalueindex(3));
    return matcher.PushCaptures(begin, end, true);
  }
  return 0;
}

int AllMatches(lua_State* state) {
  CheckBytes(state, 1);
  CheckBytes(state, 2);
  lua_settop(state, 2);
  lua_pushinteger(state, 0);
  lua_pushcclosure(state, NextMatch, 3);
  return 1;
}

/// Appends what gsub's third argument makes of the match from `begin` up to `end`.
void AppendReplacement(lua_State* state, PatternMatcher& matcher, size_t begin, size_t end, Output& out) {
  const ByteView whole = BytesAt(state, 1).substr(begin, end - begin);
  if (lua_isstring(state, 3) != 0) {
    const ByteView form = BytesAt(state, 3);
    for (size_t i = 0; i < form.size(); ++i) {
      const bool escaped = form[i] == '%';
      const char byte = !escaped ? form[i] : ++i < form.size() ? form[i] : '\0';
      if (!escaped || byte < '0' || byte > '9') {
        out.Fill(1, byte);
        continue;
      }
      Interpreter::Of(state).Spend(2);
      byte == '0' ? PushBytes(state, whole) : matcher.PushCapture(static_cast<size_t>(byte - '1'), begin, end);
      out.Append(BytesAt(state, -1));
      lua_pop(state, 1);
    }
    return;
  }
  if (lua_istable(state, 3)) {
    matcher.PushCapture(0, begin, end);
    lua_gettable(state, 3);
  } else {
    lua_pushvalue(state, 3);
    lua_call(state, matcher.PushCaptures(begin, end, true), 1);
  }
  const bool replaces = lua_toboolean(state, -1) != 0;
  if (replaces && lua_isstring(state, -1) == 0) {
    luaL_error(state, "invalid replacement value (a %s)", luaL_typename(state, -1));
  }
  out.Append(replaces ? BytesAt(state, -1) : whole);
  lua_pop(state, 1);
}

int Substitute(lua_State* state) {
  const ByteView text = CheckBytes(state, 1);
  ByteView pattern = CheckBytes(state, 2);
  const lua_Integer count_max = luaL_optinteger(state, 4, static_cast<lua_Integer>(text.size()) + 1);
  luaL_argcheck(state, lua_isstring(state, 3) || lua_istable(state, 3) || lua_isfunction(state, 3), 3,
                "string/function/table expected");
  const size_t last = TakeAnchor(pattern) ? 0 : text.size();
  PatternMatcher matcher(state, text, pattern);
  Output out(state);
  lua_Integer count = 0;
  size_t copied = 0;
  for (size_t begin = 0; begin <= last && count < count_max; begin = std::max(begin + 1, copied)) {
    const size_t end = matcher.MatchAt(begin);
    if (end == PatternMatcher::kNoMatch) continue;
    out.Append(text.substr(copied, begin - copied));
    AppendReplacement(state, matcher, begin, end, out);
    copied = end;
    ++count;
  }
  out.Append(text.substr(copied));
  out.Push();
  lua_pushinteger(state, count);
  return 2;
}

}  // namespace

void OpenPatterns(lua_State* state) {
  static constexpr luaL_Reg kFunctions[] = {{"find", [](lua_State* s) { return Search(s, true); }},
                                            {"match", [](lua_State* s) { return Search(s, false); }},
                                            {"gmatch", AllMatches},
                                            {"gfind", AllMatches},
                                            {"gsub", Substitute},
                                            {nullptr, nullptr}};
  luaL_register(state, "string", kFunctions);
  lua_pop(state, 1);
}

}  // namespace orrery::lua
