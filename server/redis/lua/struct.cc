// The table `struct` of scripts: binary records described by a format. Debian has no such Lua module.

#include <bit>
#include <climits>

#include "server/redis/lua/output.h"

namespace orrery::lua {
namespace {

struct Field {
  enum class Kind : uint8_t { kSigned, kUnsigned, kFloat, kPadding, kFixedString, kTerminatedString };
  Kind kind = Kind::kPadding;
  size_t size = 0;  ///< In bytes; 0 where the data decides.
};

/// Walks the format that is the function's first argument.
class RecordFormat {
 public:
  explicit RecordFormat(lua_State* state) : state_(state), rest_(luaL_checkstring(state, 1)) {}

  /// False at the end.
  bool Next(Field& field) {
    while (!rest_.empty()) {
      Interpreter::Of(state_).Spend(4);
      const char option = rest_.front();
      rest_.remove_prefix(1);
      if (option == '<' || option == '>' || option == '=') {
        big_endian_ = option == '>';
      } else if (option == '!') {
        alignment_ = Count(alignof(double));
        if (!std::has_single_bit(alignment_)) {
          luaL_error(state_, "alignment %d is not a power of 2", static_cast<int>(alignment_));
        }
      } else if (option != ' ') {
        field = FieldOf(option);
        return true;
      }
    }
    return false;
  }
  /// The bytes that precede `field` at `offset`.
  size_t Padding(const Field& field, size_t offset) const {
    if (field.size == 0 || field.kind == Field::Kind::kFixedString) return 0;
    const size_t unit = std::min(field.size, alignment_);
    return (unit - (offset & (unit - 1))) & (unit - 1);
  }
  bool big_endian() const { return big_endian_; }

 private:
  size_t Count(size_t otherwise) {
    const size_t digits = std::min(rest_.find_first_not_of("0123456789"), rest_.size());
    size_t count = 0;
    for (const char digit : rest_.substr(0, digits)) {
      count = 10 * count + static_cast<size_t>(digit - '0');
      if (count > INT_MAX) luaL_error(state_, "integral size overflow");
    }
    rest_.remove_prefix(digits);
    return digits == 0 ? otherwise : count;
  }

  Field FieldOf(char option) {
    constexpr size_t kIntegerBytesMax = 32;
    using enum Field::Kind;
    const Field::Kind integer = option >= 'a' ? kSigned : kUnsigned;
    switch (option) {
      case 'b':
      case 'B': return {integer, 1};
      case 'h':
      case 'H': return {integer, 2};
      case 'l':
      case 'L':
      case 'T': return {integer, 8};
      case 'f': return {kFloat, 4};
      case 'd': return {kFloat, 8};
      case 'x': return {kPadding, 1};
      case 'c': return {kFixedString, Count(1)};
      case 's': return {kTerminatedString, 0};
      case 'i':
      case 'I': break;
      default: luaL_argerror(state_, 1, lua_pushfstring(state_, "invalid format option '%c'", option));
    }
    const size_t size = Count(4);
    if (size > kIntegerBytesMax) {
      luaL_error(state_, "integral size %d is larger than limit of %d", static_cast<int>(size), int{kIntegerBytesMax});
    }
    return {integer, size};
  }

  lua_State* state_;
  ByteView rest_;
  bool big_endian_ = false;
  size_t alignment_ = 1;
};

uint64_t BitsOf(const Field& field, double number) {
  if (field.kind == Field::Kind::kFloat) {
    return field.size == 4 ? std::bit_cast<uint32_t>(static_cast<float>(number)) : std::bit_cast<uint64_t>(number);
  }
  return number >= 0x1p63 && number < 0x1p64 ? static_cast<uint64_t>(number) : static_cast<uint64_t>(Truncated(number));
}

double NumberOfField(const Field& field, ByteView bytes, bool big_endian) {
  const size_t width = std::min<size_t>(field.size, 8);
  const uint64_t bits = NumberInBytes(bytes.substr(big_endian ? field.size - width : 0, width), big_endian);
  if (field.kind == Field::Kind::kFloat) {
    return width == 4 ? std::bit_cast<float>(static_cast<uint32_t>(bits)) : std::bit_cast<double>(bits);
  }
  const bool is_signed = field.kind == Field::Kind::kSigned && width > 0;
  return is_signed ? static_cast<double>(SignExtended(bits, width)) : static_cast<double>(bits);
}

int PackRecord(lua_State* state) {
  RecordFormat format(state);
  lua_pushnil(state);  // So that a missing argument is not the output.
  Output out(state);
  int argument = 2;
  for (Field field; format.Next(field);) {
    out.Fill(format.Padding(field, out.size()), 0);
    if (field.kind == Field::Kind::kPadding) {
      out.Fill(1, 0);
    } else if (field.kind == Field::Kind::kFixedString || field.kind == Field::Kind::kTerminatedString) {
      const ByteView text = CheckBytes(state, argument);
      luaL_argcheck(state, text.size() >= field.size, argument, "string too short");
      out.Append(field.size == 0 ? text : text.substr(0, field.size));
      out.Fill(field.kind == Field::Kind::kTerminatedString ? 1 : 0, 0);
      ++argument;
    } else {
      const size_t width = std::min<size_t>(field.size, 8);
      const uint64_t bits = BitsOf(field, luaL_checknumber(state, argument++));
      if (format.big_endian()) out.Fill(field.size - width, 0);
      out.AppendNumber(bits, width, format.big_endian());
      if (!format.big_endian()) out.Fill(field.size - width, 0);
    }
  }
  out.Push();
  return 1;
}

int UnpackRecord(lua_State* state) {
  RecordFormat format(state);
  const ByteView data = CheckBytes(state, 2);
  const lua_Integer first = luaL_optinteger(state, 3, 1);
  luaL_argcheck(state, first >= 1, 3, "offset must be 1 or greater");
  lua_settop(state, 2);
  auto at = static_cast<size_t>(first - 1);
  for (Field field; format.Next(field); at += field.size) {
    at += format.Padding(field, at);
    luaL_checkstack(state, 2, "too many results");
    if (field.kind == Field::Kind::kFixedString && field.size == 0) {
      if (lua_gettop(state) == 2 || lua_isnumber(state, -1) == 0)
        luaL_error(state, "format 'c0' needs a previous size");
      field.size = static_cast<size_t>(Truncated(lua_tonumber(state, -1)));
      lua_pop(state, 1);
    }
    luaL_argcheck(state, at <= data.size() && field.size <= data.size() - at, 2, "data string too short");
    if (field.kind == Field::Kind::kTerminatedString) {
      const size_t end = data.find('\0', at);
      if (end == ByteView::npos) luaL_error(state, "unfinished string in data");
      PushBytes(state, data.substr(at, end - at));
      field.size = end - at + 1;
    } else if (field.kind == Field::Kind::kFixedString) {
      PushBytes(state, data.substr(at, field.size));
    } else if (field.kind != Field::Kind::kPadding) {
      lua_pushnumber(state, NumberOfField(field, data.substr(at, field.size), format.big_endian()));
    }
  }
  lua_pushnumber(state, static_cast<double>(at + 1));
  return lua_gettop(state) - 2;
}

int RecordSize(lua_State* state) {
  RecordFormat format(state);
  size_t size = 0;
  for (Field field; format.Next(field); size += format.Padding(field, size) + field.size) {
    luaL_argcheck(state, field.kind != Field::Kind::kTerminatedString, 1, "option 's' has no fixed size");
    luaL_argcheck(state, field.kind != Field::Kind::kFixedString || field.size > 0, 1, "option 'c0' has no fixed size");
  }
  lua_pushnumber(state, static_cast<double>(size));
  return 1;
}

}  // namespace

void OpenStruct(lua_State* state) {
  static constexpr luaL_Reg kFunctions[] = {
      {"pack", PackRecord}, {"unpack", UnpackRecord}, {"size", RecordSize}, {nullptr, nullptr}};
  luaL_register(state, "struct", kFunctions);
  lua_pop(state, 1);
}

}  // namespace orrery::lua
