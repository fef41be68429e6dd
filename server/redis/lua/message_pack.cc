// The table `cmsgpack` of scripts: MessagePack as Redis' scripts read and write it. Debian has no such Lua module.

#include <bit>
#include <cmath>
#include <limits>

#include "server/redis/lua/output.h"

namespace orrery::lua {
namespace {

/// Deeper tables are written as nil, which also ends cycles.
constexpr int kPackDepthMax = 16;

class Packer {
 public:
  explicit Packer(lua_State* state) : state_(state), out_(state) {}

  /// Of the top of the stack, which it pops.
  void PackValue(int depth) {
    luaL_checkstack(state_, 5, "in cmsgpack.pack");
    const int type = lua_type(state_, -1);
    if (type == LUA_TSTRING) {
      const ByteView text = BytesAt(state_, -1);
      text.size() >= 32 && text.size() <= UINT8_MAX ? Tagged(0xd9, text.size(), 1)
                                                    : Length(text.size(), 0xa0, 32, 0xda);
      out_.Append(text);
    } else if (type == LUA_TNUMBER) {
      PackNumber(lua_tonumber(state_, -1));
    } else if (type == LUA_TTABLE && depth < kPackDepthMax) {
      PackTable(depth + 1);
    } else {
      out_.AppendNumber(type != LUA_TBOOLEAN ? 0xc0 : 0xc2 + static_cast<uint64_t>(lua_toboolean(state_, -1)), 1);
    }
    lua_pop(state_, 1);
  }
  const Output& out() const { return out_; }

 private:
  void Tagged(uint64_t tag, uint64_t number, size_t width) {
    out_.AppendNumber(tag, 1);
    out_.AppendNumber(number, width);
  }
  /// Within the tag if it is below `short_end`, else in two bytes after `tag16` or in four after the next tag.
  void Length(size_t length, uint64_t short_tag, size_t short_end, uint64_t tag16) {
    if (length < short_end) return out_.AppendNumber(short_tag + length, 1);
    length <= UINT16_MAX ? Tagged(tag16, length, 2) : Tagged(tag16 + 1, length, 4);
  }

  void PackNumber(double number) {
    const int64_t whole = Truncated(number);
    if (static_cast<double>(whole) != number) {
      const bool fits = std::isinf(number) || (std::abs(number) <= std::numeric_limits<float>::max() &&
                                               static_cast<double>(static_cast<float>(number)) == number);
      return fits ? Tagged(0xca, std::bit_cast<uint32_t>(static_cast<float>(number)), 4)
                  : Tagged(0xcb, std::bit_cast<uint64_t>(number), 8);
    }
    const auto bits = static_cast<uint64_t>(whole);
    if (whole >= -32 && whole <= 127) return out_.AppendNumber(bits, 1);
    for (size_t width = 1, step = 0;; width *= 2, ++step) {
      if (whole > 0 ? width == 8 || bits >> 8 * width == 0 : SignExtended(bits, width) == whole) {
        return Tagged((whole > 0 ? 0xcc : 0xd0) + step, bits, width);
      }
    }
  }

  /// As an array if its keys are 1 to n.
  void PackTable(int depth) {
    size_t count = 0;
    double highest = 0;
    bool array = true;
    for (lua_pushnil(state_); lua_next(state_, -2) != 0; lua_pop(state_, 1)) {
      Interpreter::Of(state_).Spend(4);
      const double key = lua_type(state_, -2) == LUA_TNUMBER ? lua_tonumber(state_, -2) : 0;
      array = array && key >= 1 && key == std::floor(key);
      highest = std::max(highest, key);
      ++count;
    }
    if (array && highest == static_cast<double>(count)) {
      Length(count, 0x90, 16, 0xdc);
      for (size_t i = 1; i <= count; ++i) {
        lua_rawgeti(state_, -1, static_cast<int>(i));
        PackValue(depth);
      }
      return;
    }
    Length(count, 0x80, 16, 0xde);
    for (lua_pushnil(state_); lua_next(state_, -2) != 0;) {
      lua_pushvalue(state_, -2);
      PackValue(depth);
      PackValue(depth);
    }
  }

  lua_State* state_;
  Output out_;
};

class Unpacker {
 public:
  Unpacker(lua_State* state, ByteView input) : state_(state), rest_(input) {}

  /// Its depth is bounded by Lua's stack.
  void PushValue() {
    luaL_checkstack(state_, 3, "too many return values at once; use unpack_one or unpack_limit instead.");
    Interpreter::Of(state_).Spend(4);
    const uint64_t tag = Number(1);
    if (tag < 0x80 || tag >= 0xe0) return lua_pushnumber(state_, static_cast<double>(SignExtended(tag, 1)));
    if (tag < 0xa0) return PushTable(tag & 15, tag < 0x90);
    if (tag < 0xc0) return PushBytes(state_, Take(tag & 31));
    if (tag == 0xc0) return lua_pushnil(state_);
    if (tag == 0xc2 || tag == 0xc3) return lua_pushboolean(state_, tag == 0xc3 ? 1 : 0);
    if (tag == 0xca) return lua_pushnumber(state_, std::bit_cast<float>(static_cast<uint32_t>(Number(4))));
    if (tag == 0xcb) return lua_pushnumber(state_, std::bit_cast<double>(Number(8)));
    if (tag >= 0xcc && tag <= 0xd3) {
      const size_t width = size_t{1} << (tag & 3);
      const uint64_t bits = Number(width);
      return lua_pushnumber(state_,
                            static_cast<double>(tag < 0xd0 ? static_cast<int64_t>(bits) : SignExtended(bits, width)));
    }
    if (tag >= 0xd9 && tag <= 0xdb) return PushBytes(state_, Take(Number(size_t{1} << (tag - 0xd9))));
    if (tag >= 0xdc) return PushTable(Number(size_t{2} << (tag & 1)), tag >= 0xde);
    luaL_error(state_, "Bad data format in input.");
  }
  size_t remaining() const { return rest_.size(); }

 private:
  ByteView Take(size_t size) {
    if (size > rest_.size()) luaL_error(state_, "Missing bytes in input.");
    const ByteView taken = rest_.substr(0, size);
    rest_.remove_prefix(size);
    return taken;
  }
  uint64_t Number(size_t width) { return NumberInBytes(Take(width)); }

  void PushTable(uint64_t count, bool map) {
    lua_newtable(state_);
    for (uint64_t i = 1; i <= count; ++i) {
      map ? PushValue() : lua_pushnumber(state_, static_cast<double>(i));
      PushValue();
      lua_rawset(state_, -3);
    }
  }

  lua_State* state_;
  ByteView rest_;
};

int PackMessages(lua_State* state) {
  const int count = lua_gettop(state);
  if (count == 0) return luaL_argerror(state, 0, "MessagePack pack needs input.");
  Packer packer(state);
  for (int i = 1; i <= count; ++i) {
    lua_pushvalue(state, i);
    packer.PackValue(0);
  }
  packer.out().Push();
  return 1;
}

/// Returns up to `limit` values from `offset` on, preceded by the next offset (-1 at the end); or, if both are 0, all
/// values and nothing else.
int UnpackSome(lua_State* state, int64_t limit, int64_t offset) {
  const ByteView input = CheckBytes(state, 1);
  const auto size = static_cast<int64_t>(input.size());
  if (offset < 0 || limit < 0) {
    return luaL_error(state, "Invalid request to unpack with offset of %d and limit of %d.", static_cast<int>(offset),
                      static_cast<int>(limit));
  }
  if (offset > size) {
    return luaL_error(state, "Start offset %d greater than input length %d.", static_cast<int>(offset),
                      static_cast<int>(size));
  }
  lua_settop(state, 1);
  const bool all = limit == 0 && offset == 0;
  Unpacker unpacker(state, input.substr(static_cast<size_t>(offset)));
  int count = 0;
  for (; unpacker.remaining() > 0 && (all || count < limit); ++count) unpacker.PushValue();
  if (all) return count;
  lua_pushinteger(state, unpacker.remaining() == 0 ? -1 : size - static_cast<int64_t>(unpacker.remaining()));
  lua_insert(state, 2);
  return count + 1;
}

}  // namespace

void OpenMessagePack(lua_State* state) {
  static constexpr luaL_Reg kFunctions[] = {
      {"pack", PackMessages},
      {"unpack", [](lua_State* s) { return UnpackSome(s, 0, 0); }},
      {"unpack_one", [](lua_State* s) { return UnpackSome(s, 1, luaL_optinteger(s, 2, 0)); }},
      {"unpack_limit", [](lua_State* s) { return UnpackSome(s, luaL_checkinteger(s, 2), luaL_optinteger(s, 3, 0)); }},
      {nullptr, nullptr}};
  luaL_register(state, "cmsgpack", kFunctions);
  lua_pop(state, 1);
}

}  // namespace orrery::lua
