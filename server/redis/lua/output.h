#pragma once

#include <algorithm>
#include <cstring>

#include "server/redis/lua/interpreter.h"
#include "server/redis/lua/libraries.h"

namespace orrery::lua {

/// A string that is being built in the script's heap. Unlike luaL_Buffer it takes one fixed place on the Lua stack, so
/// values may be pushed above it. Runs on the interpreter's side stack.
class Output {
 public:
  explicit Output(lua_State* state) : state_(state), slot_(lua_gettop(state) + 1) { lua_pushnil(state); }

  void Append(ByteView bytes) {
    if (!bytes.empty()) std::memcpy(Extend(bytes.size()), bytes.data(), bytes.size());
  }
  void Fill(size_t count, char byte) {
    if (count > 0) std::memset(Extend(count), byte, count);
  }
  /// The lowest `width` bytes of `number`, up to eight.
  void AppendNumber(uint64_t number, size_t width, bool big_endian = true) {
    char* to = Extend(width);
    for (size_t i = 0; i < width; ++i) to[big_endian ? width - 1 - i : i] = static_cast<char>(number >> 8 * i);
  }
  size_t size() const { return size_; }
  void Push() const { PushBytes(state_, {size_ == 0 ? "" : data_, size_}); }

 private:
  char* Extend(size_t more) {
    Interpreter::Of(state_).Spend(1 + more / 16);
    if (size_ + more > capacity_) {
      capacity_ = std::max({size_ + more, 2 * capacity_, size_t{200}});
      char* larger = static_cast<char*>(lua_newuserdata(state_, capacity_));
      if (size_ > 0) std::memcpy(larger, data_, size_);
      lua_replace(state_, slot_);
      data_ = larger;
    }
    size_ += more;
    return data_ + size_ - more;
  }

  lua_State* state_;
  int slot_;
  char* data_ = nullptr;
  size_t size_ = 0;
  size_t capacity_ = 0;
};

/// The number in up to eight bytes.
inline uint64_t NumberInBytes(ByteView bytes, bool big_endian = true) {
  uint64_t number = 0;
  for (size_t i = 0; i < bytes.size(); ++i) {
    number = number << 8 | static_cast<uint8_t>(bytes[big_endian ? i : bytes.size() - 1 - i]);
  }
  return number;
}

/// `number` as a signed one of `width` bytes, from one to eight.
inline int64_t SignExtended(uint64_t number, size_t width) {
  const size_t unused = 64 - 8 * width;
  return static_cast<int64_t>(number << unused) >> unused;
}

}  // namespace orrery::lua
