// The table `cjson` of scripts. The library works in one piece, in buffers outside the heap, and ends the process if it
// cannot get one. So each call is measured before it is made.

#include <algorithm>
#include <cmath>

#include "server/redis/lua/interpreter.h"
#include "server/redis/lua/libraries.h"

extern "C" {
#include <lua5.1/lua-cjson.h>
}

namespace orrery::lua {
namespace {

/// Either takes up to 0.2 s.
constexpr size_t kJsonValuesMax = 1'000'000;
constexpr size_t kJsonBytesMax = size_t{16} << 20;
constexpr uint64_t kInstructionsPerJsonValue = 20;
/// In the registry: the library's own table, which scripts do not see.
constexpr const char* kJsonLibrary = "cjson";

struct JsonSize {
  size_t values = 0;
  size_t bytes = 0;
};

void CheckJsonSize(lua_State* state, const JsonSize& size) {
  if (size.values <= kJsonValuesMax && size.bytes <= kJsonBytesMax) return;
  luaL_error(state, "JSON is limited to %d values and %d MiB", static_cast<int>(kJsonValuesMax),
             static_cast<int>(kJsonBytesMax >> 20));
}

/// One of the numbers that a setting of the library returns, counted from 1.
double JsonSetting(lua_State* state, const char* name, int position) {
  lua_getfield(state, LUA_REGISTRYINDEX, kJsonLibrary);
  lua_getfield(state, -1, name);
  lua_call(state, 0, position);
  const double value = lua_tonumber(state, -1);
  lua_pop(state, position + 1);
  return value;
}

class JsonMeter {
 public:
  explicit JsonMeter(lua_State* state)
      : state_(state),
        depth_max_(std::min(JsonSetting(state, "encode_max_depth", 1), 2000.0)),
        sparse_ratio_(JsonSetting(state, "encode_sparse_array", 2)),
        sparse_safe_(JsonSetting(state, "encode_sparse_array", 3)) {}

  /// Adds the value on top of the stack.
  void Add(int depth) {
    Interpreter::Of(state_).Spend(kInstructionsPerJsonValue);
    ++size_.values;
    if (lua_type(state_, -1) == LUA_TSTRING) size_.bytes += lua_objlen(state_, -1);
    if (lua_istable(state_, -1)) AddTable(depth + 1);
    CheckJsonSize(state_, size_);
  }
  const JsonSize& size() const { return size_; }

 private:
  void AddTable(int depth) {
    if (depth > depth_max_ || lua_checkstack(state_, 4) == 0) {
      luaL_error(state_, "Cannot serialise, excessive nesting (%d)", depth);
    }
    double items = 0;
    double highest = 0;
    bool array = true;
    for (lua_pushnil(state_); lua_next(state_, -2) != 0; lua_pop(state_, 1)) {
      const double key = lua_type(state_, -2) == LUA_TNUMBER ? lua_tonumber(state_, -2) : 0;
      array = array && key >= 1 && key == std::floor(key);
      highest = std::max(highest, key);
      ++items;
      if (lua_type(state_, -2) == LUA_TSTRING) size_.bytes += lua_objlen(state_, -2);
      Add(depth);
    }
    // The holes of an array are written as null.
    if (array && (sparse_ratio_ == 0 || highest <= items * sparse_ratio_ || highest <= sparse_safe_)) {
      size_.values += static_cast<size_t>(std::min(highest - items, 2.0 * kJsonValuesMax));
    }
  }

  lua_State* state_;
  const double depth_max_;
  const double sparse_ratio_;
  const double sparse_safe_;
  JsonSize size_;
};

/// Calls the guarded function with the one argument.
int CallLibrary(lua_State* state, size_t memory_bytes) {
  Interpreter& interpreter = Interpreter::Of(state);
  interpreter.Reserve(memory_bytes);
  lua_pushvalue(state, lua_upvalueindex(1));
  lua_pushvalue(state, 1);
  if (interpreter.CallUninterrupted(state, 1, 1) == 0) return 1;
  return luaL_error(state, "%s", lua_tostring(state, -1));
}

int EncodeJson(lua_State* state) {
  luaL_argcheck(state, lua_gettop(state) == 1, 1, "expected 1 argument");
  JsonMeter meter(state);
  meter.Add(0);
  Interpreter::Of(state).Spend(meter.size().bytes / 4);
  // An escaped byte takes six.
  return CallLibrary(state, 64 * meter.size().values + 8 * meter.size().bytes);
}

int DecodeJson(lua_State* state) {
  luaL_argcheck(state, lua_gettop(state) == 1, 1, "expected 1 argument");
  const ByteView text = CheckBytes(state, 1);
  JsonSize size{.bytes = text.size()};
  CheckJsonSize(state, size);
  bool quoted = false;
  for (size_t i = 0; i < text.size(); ++i) {
    if (text[i] == '"') quoted = !quoted;
    if (!quoted && (text[i] == ',' || text[i] == '[' || text[i] == '{')) ++size.values;
    if (quoted && text[i] == '\\') ++i;
  }
  CheckJsonSize(state, size);
  Interpreter::Of(state).Spend(kInstructionsPerJsonValue * size.values + size.bytes / 4);
  return CallLibrary(state, 160 * size.values + 3 * size.bytes);
}

/// There is one set of settings in a run.
int NewJson(lua_State* state) {
  lua_getglobal(state, "cjson");
  return 1;
}

}  // namespace

void OpenJson(lua_State* state) {
  lua_pushcfunction(state, luaopen_cjson);
  lua_call(state, 0, 1);
  lua_getfield(state, -1, "encode_keep_buffer");
  lua_pushboolean(state, 0);
  lua_call(state, 1, 0);
  lua_newtable(state);
  for (lua_pushnil(state); lua_next(state, -3) != 0;) {
    lua_pushvalue(state, -2);
    lua_insert(state, -2);
    lua_rawset(state, -4);
  }
  Guard(state, "encode", EncodeJson);
  Guard(state, "decode", DecodeJson);
  Guard(state, "encode_keep_buffer", PushConstant<false>);  // The buffer is never kept: it would outlive the run.
  Guard(state, "new", NewJson);
  lua_setglobal(state, "cjson");
  lua_setfield(state, LUA_REGISTRYINDEX, kJsonLibrary);
}

}  // namespace orrery::lua
