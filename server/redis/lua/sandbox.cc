// Which of Lua's own functions a script sees. Those that one call could keep busy for long, that reveal addresses or
// that mishandle extreme arguments are guarded or replaced.

#include <algorithm>
#include <cmath>
#include <cstdint>
#include <cstring>

#include "server/redis/lua/interpreter.h"
#include "server/redis/lua/libraries.h"

extern "C" {
#include <lua5.1/lua-bitop.h>
}

namespace orrery::lua {
namespace {

/// In the registry.
constexpr const char* kRealGlobals = "globals";

/// Continues in the function that a Guard replaced. Requires: that one has no upvalues.
int CallGuarded(lua_State* state) {
  return lua_tocfunction(state, lua_upvalueindex(1))(state);
}

int ToString(lua_State* state) {
  luaL_checkany(state, 1);
  if (luaL_callmeta(state, 1, "__tostring") != 0) return 1;
  const int type = lua_type(state, 1);
  if (type != LUA_TTABLE && type != LUA_TFUNCTION && type != LUA_TTHREAD) return CallGuarded(state);
  const auto offset = static_cast<uint32_t>(reinterpret_cast<uintptr_t>(lua_topointer(state, 1)));
  char text[32];
  std::snprintf(text, sizeof(text), "%s: 0x%08x", lua_typename(state, type), offset);
  lua_pushstring(state, text);
  return 1;
}

int Unpack(lua_State* state) {
  luaL_checktype(state, 1, LUA_TTABLE);
  const int64_t first = luaL_optint(state, 2, 1);
  const int64_t last = lua_isnoneornil(state, 3) ? static_cast<int>(lua_objlen(state, 1)) : luaL_checkint(state, 3);
  const int count = static_cast<int>(std::clamp<int64_t>(last - first + 1, 0, LUAI_MAXCSTACK + 1));
  if (lua_checkstack(state, count) == 0) return luaL_error(state, "too many results to unpack");
  Interpreter::Of(state).Spend(static_cast<uint64_t>(count));
  for (int i = 0; i < count; ++i) lua_rawgeti(state, 1, static_cast<int>(first + i));
  return count;
}

/// As in Redis 7.0, an error of redis.call is caught as its text.
int ProtectedCall(lua_State* state) {
  luaL_checkany(state, 1);
  const bool failed = lua_pcall(state, lua_gettop(state) - 1, LUA_MULTRET, 0) != 0;
  if (failed && lua_istable(state, -1)) {
    lua_pushliteral(state, "err");
    lua_rawget(state, -2);
    lua_remove(state, lua_isstring(state, -1) != 0 ? -2 : -1);
  }
  lua_pushboolean(state, failed ? 0 : 1);
  lua_insert(state, 1);
  return lua_gettop(state);
}

int LoadString(lua_State* state) {
  const ByteView text = CheckBytes(state, 1);
  if (Interpreter::Of(state).LoadText(state, text, luaL_optstring(state, 2, text.data())) == 0) return 1;
  lua_pushnil(state);
  lua_insert(state, -2);
  return 2;
}

int Load(lua_State* state) {
  luaL_checktype(state, 1, LUA_TFUNCTION);
  lua_settop(state, 2);
  lua_pushstring(state, luaL_optstring(state, 2, "=(load)"));
  lua_replace(state, 2);
  luaL_Buffer text;
  luaL_buffinit(state, &text);
  while (true) {
    Interpreter::Of(state).Spend(10);
    lua_pushvalue(state, 1);
    lua_call(state, 0, 1);
    if (BytesAt(state, -1).empty()) break;
    luaL_addvalue(&text);
  }
  lua_pop(state, 1);
  luaL_pushresult(&text);
  lua_replace(state, 1);
  return LoadString(state);
}

/// A collection marks every object without passing through the allocator.
int CollectGarbage(lua_State* state) {
  if (BytesAt(state, 1) != "count") Interpreter::Of(state).Spend(uint64_t{64} * lua_gc(state, LUA_GCCOUNT, 0));
  return CallGuarded(state);
}

int Repeat(lua_State* state) {
  const ByteView piece = CheckBytes(state, 1);
  const auto times = static_cast<size_t>(std::clamp<int64_t>(Truncated(luaL_checknumber(state, 2)), 0, INT32_MAX));
  const size_t size = piece.size() * times;
  Interpreter::Of(state).Reserve(size);
  char* all = static_cast<char*>(lua_newuserdata(state, size));
  if (size > 0) std::memcpy(all, piece.data(), piece.size());
  for (size_t done = piece.size(); done < size; done *= 2) std::memcpy(all + done, all, std::min(done, size - done));
  PushBytes(state, {all, size});
  return 1;
}

/// Upvalues: the script's comparison or nil.
int CountedComparison(lua_State* state) {
  const auto size_at = [state](int at) { return lua_type(state, at) == LUA_TSTRING ? lua_objlen(state, at) : 0; };
  Interpreter::Of(state).Spend(8 + std::min(size_at(1), size_at(2)) / 16);
  if (lua_isnil(state, lua_upvalueindex(1))) {
    lua_pushboolean(state, lua_lessthan(state, 1, 2));
    return 1;
  }
  lua_pushvalue(state, lua_upvalueindex(1));
  lua_insert(state, 1);
  lua_call(state, 2, 1);
  return 1;
}

int Sort(lua_State* state) {
  lua_settop(state, 2);
  if (lua_isnil(state, 2) || lua_iscfunction(state, 2) != 0) lua_pushcclosure(state, CountedComparison, 1);
  return CallGuarded(state);
}

/// Lua shifts every position from the given one to the end, however far apart they are.
int Insert(lua_State* state) {
  luaL_checktype(state, 1, LUA_TTABLE);
  if (lua_gettop(state) == 3) {
    const int64_t shifted = static_cast<int64_t>(lua_objlen(state, 1)) - luaL_checkint(state, 2);
    Interpreter::Of(state).Spend(2 * static_cast<uint64_t>(std::max<int64_t>(shifted, 0)));
  }
  return CallGuarded(state);
}

int Remove(lua_State* state) {
  luaL_checktype(state, 1, LUA_TTABLE);
  if (!lua_isnoneornil(state, 2)) {
    const int position = luaL_checkint(state, 2);
    const int64_t shifted = static_cast<int64_t>(lua_objlen(state, 1)) - position;
    if (position >= 1 && shifted > 0) Interpreter::Of(state).Spend(2 * static_cast<uint64_t>(shifted));
  }
  return CallGuarded(state);
}

/// coroutine.create and coroutine.wrap.
int NewCoroutine(lua_State* state) {
  CallGuarded(state);
  const bool wrapped = lua_isfunction(state, -1);
  if (wrapped) lua_getupvalue(state, -1, 1);
  Interpreter::LimitThread(lua_tothread(state, -1));
  if (wrapped) lua_pop(state, 1);
  return 1;
}

/// The library negates the number of digits, which overflows for the lowest one.
int ToHex(lua_State* state) {
  if (!lua_isnone(state, 2)) {
    lua_pushnumber(state, static_cast<double>(std::clamp<int64_t>(Truncated(luaL_checknumber(state, 2)), -8, 8)));
    lua_replace(state, 2);
  }
  return CallGuarded(state);
}

/// The generator is POSIX's rand48, so a seed gives the numbers that it gives in Redis. The top bit marks it as seeded.
uint64_t SeededGenerator(uint32_t seed) {
  return uint64_t{1} << 63 | uint64_t{seed} << 16 | 0x330e;
}

int RandomSeed(lua_State* state) {
  Interpreter::Of(state).scratch().random = SeededGenerator(static_cast<uint32_t>(luaL_checkint(state, 1)));
  return 0;
}

int RandomNumber(lua_State* state) {
  Interpreter& interpreter = Interpreter::Of(state);
  uint64_t& generator = interpreter.scratch().random;
  if (generator == 0) generator = SeededGenerator(interpreter.host().DrawSeed());
  generator = uint64_t{1} << 63 | ((generator * 0x5deece66d + 0xb) & 0xffff'ffff'ffff);
  const double fraction = static_cast<double>((generator >> 17 & INT32_MAX) % INT32_MAX) / INT32_MAX;
  const int count = lua_gettop(state);
  if (count > 2) return luaL_error(state, "wrong number of arguments");
  const double lowest = count == 2 ? luaL_checkint(state, 1) : 1;
  const double highest = count > 0 ? luaL_checkint(state, count) : 1;
  luaL_argcheck(state, lowest <= highest, count, "interval is empty");
  lua_pushnumber(state, count == 0 ? fraction : std::floor(fraction * (highest - lowest + 1)) + lowest);
  return 1;
}

int RefuseWrite(lua_State* state) {
  return luaL_error(state, "Attempt to modify a readonly table");
}

int RefuseUnknownGlobal(lua_State* state) {
  return luaL_error(state, "Script attempted to access nonexistent global variable '%s'", luaL_checkstring(state, 2));
}

/// Whether the value at `index` is a view made by ReplaceByView; if so, pushes the table behind it.
bool PushViewed(lua_State* state, int index) {
  if (luaL_getmetafield(state, index, "__newindex") == 0) return false;
  const bool view = lua_tocfunction(state, -1) == RefuseWrite;
  lua_pop(state, 1);
  return view && luaL_getmetafield(state, index, "__index") != 0;
}

/// rawset and setmetatable.
int ChangeTable(lua_State* state) {
  return PushViewed(state, 1) ? RefuseWrite(state) : CallGuarded(state);
}

/// rawget and next see what is behind a view.
int ReadTable(lua_State* state) {
  if (PushViewed(state, 1)) lua_replace(state, 1);
  luaL_checktype(state, 1, LUA_TTABLE);
  lua_pushvalue(state, lua_upvalueindex(1));
  lua_insert(state, 1);
  lua_call(state, lua_gettop(state) - 1, LUA_MULTRET);
  return lua_gettop(state);
}

/// pairs, which must not hand out the table behind a view. Its second upvalue is the guarded `next`.
int Pairs(lua_State* state) {
  luaL_checktype(state, 1, LUA_TTABLE);
  if (!PushViewed(state, 1)) return ReadTable(state);
  lua_pushvalue(state, lua_upvalueindex(2));
  lua_pushvalue(state, 1);
  lua_pushnil(state);
  return 3;
}

/// Replaces the table on top of the stack by a read-only view of it. Views make a script fail where it would in Redis;
/// isolation does not depend on them, because no change outlives the run.
void ReplaceByView(lua_State* state) {
  lua_newtable(state);
  lua_createtable(state, 0, 2);
  lua_pushvalue(state, -3);
  lua_setfield(state, -2, "__index");
  lua_pushcfunction(state, RefuseWrite);
  lua_setfield(state, -2, "__newindex");
  lua_setmetatable(state, -2);
  lua_replace(state, -2);
}

void GuardStandardLibraries(lua_State* state) {
  struct Entry {
    const char* library;
    const char* name;
    lua_CFunction guard;
  };
  static constexpr Entry kGuards[] = {{"_G", "tostring", ToString},
                                      {"_G", "unpack", Unpack},
                                      {"_G", "pcall", ProtectedCall},
                                      {"_G", "loadstring", LoadString},
                                      {"_G", "load", Load},
                                      {"_G", "collectgarbage", CollectGarbage},
                                      {"_G", "rawset", ChangeTable},
                                      {"_G", "setmetatable", ChangeTable},
                                      {"_G", "rawget", ReadTable},
                                      {"_G", "next", ReadTable},
                                      {"string", "rep", Repeat},
                                      {"table", "sort", Sort},
                                      {"table", "insert", Insert},
                                      {"table", "remove", Remove},
                                      {"coroutine", "create", NewCoroutine},
                                      {"coroutine", "wrap", NewCoroutine},
                                      {"bit", "tohex", ToHex},
                                      {"math", "random", RandomNumber},
                                      {"math", "randomseed", RandomSeed}};
  for (const Entry& entry : kGuards) {
    lua_getglobal(state, entry.library);
    Guard(state, entry.name, entry.guard);
    lua_pop(state, 1);
  }
  lua_getglobal(state, "pairs");
  lua_getglobal(state, "next");
  lua_pushcclosure(state, Pairs, 2);
  lua_setglobal(state, "pairs");
  // newproxy would give finalizers, in which Lua counts no instructions.
  for (const char* name : {"dofile", "loadfile", "print", "newproxy", "getfenv", "setfenv"}) {
    lua_pushnil(state);
    lua_setglobal(state, name);
  }
}

}  // namespace

void OpenSandbox(lua_State* state) {
  for (const lua_CFunction open : {luaopen_base, luaopen_table, luaopen_string, luaopen_math, luaopen_bit}) {
    lua_pushcfunction(state, open);
    lua_call(state, 0, 0);
  }
  GuardStandardLibraries(state);
  for (const auto open : {OpenPatterns, OpenRedis, OpenJson, OpenMessagePack, OpenStruct}) open(state);
  for (const char* name : {"bit", "cjson", "cmsgpack", "coroutine", "math", "redis", "string", "struct", "table"}) {
    lua_getglobal(state, name);
    ReplaceByView(state);
    lua_setglobal(state, name);
  }
  lua_pushvalue(state, LUA_GLOBALSINDEX);
  lua_pushvalue(state, -1);
  lua_setfield(state, LUA_REGISTRYINDEX, kRealGlobals);
  lua_createtable(state, 0, 1);
  lua_pushcfunction(state, RefuseUnknownGlobal);
  lua_setfield(state, -2, "__index");
  lua_setmetatable(state, -2);
  ReplaceByView(state);
  // getmetatable(_G) is read-only too.
  lua_getmetatable(state, -1);
  lua_newtable(state);
  ReplaceByView(state);
  lua_setfield(state, -2, "__metatable");
  lua_pop(state, 1);
  lua_pushvalue(state, -1);
  SetGlobal(state, "_G");
  lua_replace(state, LUA_GLOBALSINDEX);
}

void SetGlobal(lua_State* state, const char* name) {
  lua_getfield(state, LUA_REGISTRYINDEX, kRealGlobals);
  lua_insert(state, -2);
  lua_setfield(state, -2, name);
  lua_pop(state, 1);
}

}  // namespace orrery::lua
