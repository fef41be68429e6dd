#pragma once

#include <lua5.1/lua.hpp>

#include "runtime/base/bytes.h"

/// The libraries that scripts can call. Everything here runs on the interpreter's side stack (see Interpreter) and
/// raises Lua errors.
namespace orrery::lua {

/// Opens all libraries, and replaces the globals by a read-only view of them.
void OpenSandbox(lua_State* state);
/// Sets a global behind that view to the value on top of the stack, which it pops.
void SetGlobal(lua_State* state, const char* name);

/// redis.register_function.
int RegisterFunction(lua_State* state);
inline constexpr const char* kWantedFunction = "function";

// Each adds its globals.
void OpenRedis(lua_State* state);
void OpenJson(lua_State* state);
void OpenMessagePack(lua_State* state);
void OpenStruct(lua_State* state);
/// Replaces the pattern functions of `string`: Lua's own cannot be interrupted and may overflow the stack.
void OpenPatterns(lua_State* state);

/// Replaces the function `name` of the table on top of the stack by `guard`, whose first upvalue it becomes.
inline void Guard(lua_State* state, const char* name, lua_CFunction guard) {
  lua_getfield(state, -1, name);
  lua_pushcclosure(state, guard, 1);
  lua_setfield(state, -2, name);
}

template <bool kValue>
int PushConstant(lua_State* state) {
  lua_pushboolean(state, kValue ? 1 : 0);
  return 1;
}

inline void PushBytes(lua_State* state, ByteView bytes) {
  lua_pushlstring(state, bytes.data(), bytes.size());
}
/// The string or number at `index`; empty for other values. Valid while the value is on the stack.
inline ByteView BytesAt(lua_State* state, int index) {
  size_t size = 0;
  const char* data = lua_tolstring(state, index, &size);
  return {data, size};
}
/// The same, but other values raise an error.
inline ByteView CheckBytes(lua_State* state, int index) {
  size_t size = 0;
  const char* data = luaL_checklstring(state, index, &size);
  return {data, size};
}
/// Without its fraction. A number that does not fit becomes the lowest one, as in Redis on x86.
inline int64_t Truncated(double number) {
  return number >= -0x1p63 && number < 0x1p63 ? static_cast<int64_t>(number) : INT64_MIN;
}

}  // namespace orrery::lua
