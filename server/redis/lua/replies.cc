#include "server/redis/lua/replies.h"

#include <algorithm>
#include <charconv>

#include "server/redis/lua/interpreter.h"
#include "server/redis/lua/libraries.h"

namespace orrery::lua {
namespace {

constexpr int kReplyDepthMax = 1000;
constexpr uint64_t kInstructionsPerReplyValue = 10;

template <class Number>
Number NumberIn(ByteView text) {
  Number number{};
  std::from_chars(text.data(), text.data() + text.size(), number);
  return number;
}

/// Replaces the value on top of the stack by {`field` = value}.
void WrapInTable(lua_State* state, const char* field) {
  lua_createtable(state, 0, 1);
  lua_insert(state, -2);
  lua_setfield(state, -2, field);
}

class AnswerReader {
 public:
  AnswerReader(lua_State* state, ByteView answer, int protocol) : state_(state), rest_(answer), protocol_(protocol) {}

  void PushValue() {
    luaL_checkstack(state_, 4, "the reply is nested too deeply");
    Interpreter::Of(state_).Spend(kInstructionsPerReplyValue);
    const size_t end = rest_.find('\r');
    ORRERY_ASSERT(end != ByteView::npos);
    const char type = rest_.front();
    const ByteView line = Take(end).substr(1);
    if (type == '_' || ((type == '$' || type == '*') && line == "-1")) {
      return protocol_ == 3 ? lua_pushnil(state_) : lua_pushboolean(state_, 0);
    }
    switch (type) {
      case '+': return PushTagged(state_, "ok", line);
      case '-': return PushTagged(state_, "err", line);
      case ':': return lua_pushnumber(state_, static_cast<double>(NumberIn<int64_t>(line)));
      case '$': return PushBytes(state_, Take(NumberIn<size_t>(line)));
      case '=': return PushVerbatim(Take(NumberIn<size_t>(line)));
      case ',': lua_pushnumber(state_, NumberIn<double>(line)); return WrapInTable(state_, "double");
      case '*': return PushArray(NumberIn<int>(line));
      case '%':
      case '~': return PushKeyed(NumberIn<int>(line), type == '%');
      default: ORRERY_UNREACHABLE("RespWriter writes no other type");
    }
  }

 private:
  /// So many bytes, and the end of their line.
  ByteView Take(size_t size) {
    const ByteView taken = rest_.substr(0, size);
    rest_.remove_prefix(size + 2);
    return taken;
  }

  void PushVerbatim(ByteView text) {
    PushTagged(state_, "string", text.substr(4));
    PushBytes(state_, text.substr(0, 3));
    lua_setfield(state_, -2, "format");
    WrapInTable(state_, "verbatim_string");
  }

  void PushArray(int count) {
    lua_createtable(state_, count, 0);
    for (int i = 1; i <= count; ++i) {
      PushValue();
      lua_rawseti(state_, -2, i);
    }
  }

  void PushKeyed(int count, bool map) {
    lua_createtable(state_, 0, count);
    for (int i = 0; i < count; ++i) {
      PushValue();
      map ? PushValue() : lua_pushboolean(state_, 1);
      lua_rawset(state_, -3);
    }
    WrapInTable(state_, map ? "map" : "set");
  }

  lua_State* state_;
  ByteView rest_;
  int protocol_;
};

class ReplyWriter {
 public:
  ReplyWriter(lua_State* state, RespWriter& reply)
      : state_(state), interpreter_(Interpreter::Of(state)), reply_(reply) {}

  /// Of the top of the stack, which it pops.
  void WriteValue(int depth) {
    const int below = lua_gettop(state_) - 1;
    interpreter_.Spend(kInstructionsPerReplyValue);
    const int type = lua_type(state_, -1);
    if (depth > kReplyDepthMax || lua_checkstack(state_, 8) == 0) {
      Write([&] { reply_.Error("ERR reached lua stack limit"); });
    } else if (type == LUA_TSTRING) {
      Write([&, text = BytesAt(state_, -1)] { reply_.Bulk(text); });
    } else if (type == LUA_TNUMBER) {
      Write([&, number = lua_tonumber(state_, -1)] { reply_.Integer(Truncated(number)); });
    } else if (type == LUA_TBOOLEAN) {
      WriteBoolean(lua_toboolean(state_, -1) != 0);
    } else if (type != LUA_TTABLE) {
      Write([&] { reply_.Null(); });
    } else if (!WriteTagged(depth)) {
      WriteArray(depth);
    }
    lua_settop(state_, below);
  }

 private:
  void Write(FunctionRef<void()> write) {
    interpreter_.Outside([&] {
      write();
      return reply_.size() - begin_ > kMemoryBytesMax || reply_.full()
                 ? Status(StatusCode::kInvalidArgument, "ERR Script killed: its reply is too large. It had no effect.")
                 : Status::Ok();
    });
    // A large reply takes memory like the script itself.
    interpreter_.ReserveBeside(reply_.size() - begin_);
  }

  void WriteBoolean(bool value) {
    const bool script_resp3 = interpreter_.scratch().answer.protocol() == 3;
    Write([&] {
      if (script_resp3 && reply_.protocol() == 3) return reply_.Append(value ? "#t\r\n" : "#f\r\n");
      value || script_resp3 ? reply_.Integer(value ? 1 : 0) : reply_.Null();
    });
  }

  /// Pushes the field of the table on top of the stack, if it is of that type.
  bool PushField(const char* name, int type) {
    lua_pushstring(state_, name);
    lua_rawget(state_, -2);
    if (lua_type(state_, -1) == type) return true;
    lua_pop(state_, 1);
    return false;
  }

  /// Writes the string on top of the stack as one line, whatever it contains.
  void WriteLine(char type) {
    const ByteView text = lua_tostring(state_, -1);
    Write([&] {
      Bytes line(text);
      std::ranges::replace_if(
          line, [](char byte) { return byte == '\r' || byte == '\n'; }, ' ');
      type == '(' && reply_.protocol() == 2 ? reply_.Bulk(line) : reply_.Append(type + line + "\r\n");
    });
  }

  bool WriteTagged(int depth) {
    if (PushField("err", LUA_TSTRING)) {
      WriteLine('-');
    } else if (PushField("ok", LUA_TSTRING)) {
      WriteLine('+');
    } else if (PushField("double", LUA_TNUMBER)) {
      Write([&, number = lua_tonumber(state_, -1)] { reply_.Double(number); });
    } else if (PushField("big_number", LUA_TSTRING)) {
      WriteLine('(');
    } else if (PushField("map", LUA_TTABLE)) {
      WriteKeyed(true, depth);
    } else if (PushField("set", LUA_TTABLE)) {
      WriteKeyed(false, depth);
    } else {
      return WriteVerbatim();
    }
    return true;
  }

  bool WriteVerbatim() {
    const int table = lua_gettop(state_);
    if (PushField("verbatim_string", LUA_TTABLE) && PushField("format", LUA_TSTRING)) {
      lua_insert(state_, -2);
      if (PushField("string", LUA_TSTRING)) {
        Write([&, format = BytesAt(state_, -3), text = BytesAt(state_, -1)] {
          if (reply_.protocol() == 2) return reply_.Bulk(text);
          Bytes prefix(format.substr(0, 3));
          prefix.resize(3, ' ');
          reply_.Append("=" + std::to_string(text.size() + 4) + "\r\n" + prefix + ":");
          reply_.Append(text);
          reply_.Append("\r\n");
        });
        return true;
      }
    }
    lua_settop(state_, table);
    return false;
  }

  void WriteKeyed(bool map, int depth) {
    size_t count = 0;
    for (lua_pushnil(state_); lua_next(state_, -2) != 0; lua_pop(state_, 1)) {
      interpreter_.Spend(2);
      ++count;
    }
    Write([&] { map ? reply_.Map(count) : reply_.Set(count); });
    for (lua_pushnil(state_); lua_next(state_, -2) != 0;) {
      lua_pushvalue(state_, -2);
      WriteValue(depth + 1);
      map ? WriteValue(depth + 1) : lua_pop(state_, 1);
    }
  }

  /// Up to the first nil.
  void WriteArray(int depth) {
    int count = 0;
    for (bool more = true; more; lua_pop(state_, 1)) {
      interpreter_.Spend(1);
      lua_rawgeti(state_, -1, count + 1);
      more = !lua_isnil(state_, -1);
      count += more ? 1 : 0;
    }
    Write([&] { reply_.Array(static_cast<size_t>(count)); });
    for (int i = 1; i <= count; ++i) {
      lua_rawgeti(state_, -1, i);
      WriteValue(depth + 1);
    }
  }

  lua_State* state_;
  Interpreter& interpreter_;
  RespWriter& reply_;
  const size_t begin_ = reply_.size();
};

}  // namespace

void PushTagged(lua_State* state, const char* field, ByteView text) {
  PushBytes(state, text);
  WrapInTable(state, field);
}

void PushAnswer(lua_State* state, ByteView answer, int protocol) {
  AnswerReader(state, answer, protocol).PushValue();
}

void WriteReply(lua_State* state, RespWriter& reply) {
  // A weak table must not lose elements after they were counted.
  lua_gc(state, LUA_GCSTOP, 0);
  ReplyWriter(state, reply).WriteValue(0);
}

}  // namespace orrery::lua
