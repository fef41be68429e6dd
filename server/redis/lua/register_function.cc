// redis.register_function. Its arguments are brought into one order on the stack, whichever form the caller chose.

#include <algorithm>

#include "server/redis/lua/interpreter.h"
#include "server/redis/lua/libraries.h"

namespace orrery::lua {
namespace {

constexpr const char* kRegistrationKeys[] = {"function_name", "callback", "description", "flags"};
constexpr int kNameAt = 1;
constexpr int kCallbackAt = 2;
constexpr int kDescriptionAt = 3;
constexpr int kFlagsAt = 4;
constexpr size_t kFunctionsMax = 4096;
constexpr size_t kDescriptionBytesMax = 1024;

/// Replaces the table, which is alone on the stack, by its values for kRegistrationKeys.
void UnpackRegistration(lua_State* state) {
  for (lua_pushnil(state); lua_next(state, 1) != 0; lua_pop(state, 1)) {
    const bool is_known =
        lua_type(state, -2) == LUA_TSTRING && std::ranges::count(kRegistrationKeys, BytesAt(state, -2)) != 0;
    if (!is_known) luaL_error(state, "unknown argument given to redis.register_function");
  }
  for (const char* key : kRegistrationKeys) {
    lua_pushstring(state, key);
    lua_rawget(state, 1);
  }
  lua_remove(state, 1);
  if (lua_isnil(state, kNameAt)) luaL_error(state, "redis.register_function must get a function name argument");
  if (lua_isnil(state, kCallbackAt)) luaL_error(state, "redis.register_function must get a callback argument");
}

uint32_t FlagsOfRegistration(lua_State* state) {
  if (lua_isnil(state, kFlagsAt)) return 0;
  if (!lua_istable(state, kFlagsAt)) {
    luaL_error(state, "flags argument to redis.register_function must be a table representing function flags");
  }
  uint32_t flags = 0;
  for (int i = 1; i <= static_cast<int>(lua_objlen(state, kFlagsAt)); ++i) {
    Interpreter::Of(state).Spend(10);
    lua_rawgeti(state, kFlagsAt, i);
    const auto* flag = std::ranges::find(kScriptFlags, BytesAt(state, -1));
    if (flag == std::end(kScriptFlags)) luaL_error(state, "unknown flag given");
    flags |= uint32_t{1} << (flag - kScriptFlags);
    lua_pop(state, 1);
  }
  return flags;
}

}  // namespace

bool IsValidName(ByteView name) {
  constexpr size_t kNameBytesMax = 1024;
  constexpr ByteView kLetters = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_";
  return !name.empty() && name.size() <= kNameBytesMax && name.find_first_not_of(kLetters) == ByteView::npos;
}

int RegisterFunction(lua_State* state) {
  Interpreter& interpreter = Interpreter::Of(state);
  Interpreter::Scratch& scratch = interpreter.scratch();
  if (!scratch.is_in_library)
    return luaL_error(state, "redis.register_function can only be called on FUNCTION LOAD command");
  const bool is_named = lua_gettop(state) == 1;
  if (is_named && !lua_istable(state, 1)) {
    return luaL_error(state, "calling redis.register_function with a single argument is only applicable to Lua table");
  }
  if (is_named) {
    UnpackRegistration(state);
  } else if (lua_gettop(state) != 2) {
    return luaL_error(state, "wrong number of arguments to redis.register_function");
  }
  lua_settop(state, kFlagsAt);
  if (lua_isstring(state, kNameAt) == 0) {
    return luaL_error(state, "%s to redis.register_function must be a string",
                      is_named ? "function_name argument given" : "first argument");
  }
  const ByteView name = BytesAt(state, kNameAt);
  interpreter.Spend(20 + name.size());
  if (!IsValidName(name)) return luaL_error(state, "Function %s", kNameRule);
  if (!lua_isfunction(state, kCallbackAt)) {
    return luaL_error(state, "%s to redis.register_function must be a function",
                      is_named ? "callback argument given" : "second argument");
  }
  const bool is_described = !lua_isnil(state, kDescriptionAt);
  const ByteView description = BytesAt(state, kDescriptionAt);
  if (is_described && (lua_isstring(state, kDescriptionAt) == 0 || description.size() > kDescriptionBytesMax)) {
    return luaL_error(state,
                      "description argument given to redis.register_function must be a string of at most 1024 bytes");
  }
  const uint32_t flags = FlagsOfRegistration(state);
  if (!scratch.wanted.empty()) {
    lua_pushvalue(state, kCallbackAt);
    if (name == scratch.wanted) lua_setfield(state, LUA_REGISTRYINDEX, kWantedFunction);
    return 0;
  }
  if (scratch.registered.size() == kFunctionsMax) return luaL_error(state, "a library may have at most 4096 functions");
  interpreter.Outside([&] {
    scratch.registered.push_back({.name = Bytes(name), .flags = flags});
    if (is_described) scratch.registered.back().description = description;
    return Status::Ok();
  });
  return 0;
}

}  // namespace orrery::lua
