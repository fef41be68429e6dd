// The table `redis` of scripts.

#include <fmt/format.h>

#include "server/redis/lua/interpreter.h"
#include "server/redis/lua/libraries.h"
#include "server/redis/lua/replies.h"
#include "server/redis/lua/sha1.h"

namespace orrery::lua {
namespace {

/// So a script that only calls commands ends too.
constexpr uint64_t kInstructionsPerCommand = 200;

int RaiseTagged(lua_State* state, ByteView error) {
  PushTagged(state, "err", error);
  return lua_error(state);
}

/// Copies the function's arguments to the scratch words. Returns an error, or nothing.
ByteView CollectWords(lua_State* state) {
  const int count = lua_gettop(state);
  if (count == 0) return "ERR Please specify at least one argument for this redis lib call";
  size_t bytes = 0;
  for (int i = 1; i <= count; ++i) {
    if (lua_isstring(state, i) == 0) return "ERR Lua redis lib command arguments must be strings or integers";
    if (lua_type(state, i) == LUA_TSTRING) bytes += lua_objlen(state, i);
  }
  Interpreter& interpreter = Interpreter::Of(state);
  interpreter.Reserve(bytes);
  interpreter.Spend(kInstructionsPerCommand + 4 * static_cast<uint64_t>(count) + bytes / 16);
  RespCommand& words = interpreter.scratch().words;
  words.clear();
  for (int i = 1; i <= count; ++i) {
    // Lua's own conversion keeps only 14 digits.
    const bool number = lua_type(state, i) == LUA_TNUMBER;
    words.push_back(number ? fmt::format("{:.17g}", lua_tonumber(state, i)) : Bytes(BytesAt(state, i)));
  }
  return {};
}

/// Pushes the answer that `ask` writes for the function's arguments. False: it is an error.
bool PushAnswerOf(lua_State* state, Status (Host::*ask)(const RespCommand&, RespWriter&)) {
  if (Interpreter::Of(state).scratch().is_in_library)
    luaL_error(state, "commands can only be called by a function, not while its library is loaded");
  if (const ByteView error = CollectWords(state); !error.empty()) {
    PushTagged(state, "err", error);
    return false;
  }
  lua_settop(state, 0);
  Interpreter& interpreter = Interpreter::Of(state);
  Interpreter::Scratch& scratch = interpreter.scratch();
  interpreter.Outside([&] {
    scratch.answer.Clear();
    return (interpreter.host().*ask)(scratch.words, scratch.answer);
  });
  interpreter.Reserve(2 * scratch.answer.size());
  ByteView answer = scratch.answer.PieceAt(0);
  if (answer.size() < scratch.answer.size()) answer = scratch.text = scratch.answer.out();
  PushAnswer(state, answer, scratch.answer.protocol());
  return answer.front() != '-';
}

int Call(lua_State* state) {
  return PushAnswerOf(state, &Host::Call) ? 1 : lua_error(state);
}

int CallProtected(lua_State* state) {
  PushAnswerOf(state, &Host::Call);
  return 1;
}

int CheckAccess(lua_State* state) {
  if (!PushAnswerOf(state, &Host::CheckAccess)) return lua_error(state);
  lua_pushboolean(state, static_cast<int>(lua_tointeger(state, -1)));
  return 1;
}

/// Pushes an error unless the function has one string as its argument.
bool HasOneString(lua_State* state) {
  if (lua_gettop(state) == 1 && lua_type(state, 1) == LUA_TSTRING) return true;
  PushTagged(state, "err", "ERR wrong number or type of arguments");
  return false;
}

int StatusReply(lua_State* state) {
  if (HasOneString(state)) PushTagged(state, "ok", BytesAt(state, 1));
  return 1;
}

int ErrorReply(lua_State* state) {
  if (!HasOneString(state)) return 1;
  ByteView text = BytesAt(state, 1);
  if (text.starts_with('-')) text.remove_prefix(1);
  while (text.ends_with('\r') || text.ends_with('\n')) text.remove_suffix(1);
  lua_pushstring(state, text.find(' ') == ByteView::npos ? "ERR " : "");
  PushBytes(state, text);
  lua_concat(state, 2);
  PushTagged(state, "err", BytesAt(state, -1));
  return 1;
}

int Sha1(lua_State* state) {
  if (lua_gettop(state) != 1) return RaiseTagged(state, "ERR wrong number of arguments");
  Interpreter& interpreter = Interpreter::Of(state);
  const ByteView data = BytesAt(state, 1);
  interpreter.Spend(50 + data.size() / 4);
  interpreter.Outside([&] {
    interpreter.scratch().text = Sha1Hex(data);
    return Status::Ok();
  });
  PushBytes(state, interpreter.scratch().text);
  return 1;
}

int WriteLog(lua_State* state) {
  constexpr size_t kLineBytesMax = 1024;
  if (lua_gettop(state) < 2) return RaiseTagged(state, "ERR redis.log() requires two arguments or more.");
  if (lua_isnumber(state, 1) == 0) return RaiseTagged(state, "ERR First argument must be a number (log level).");
  const int64_t level = Truncated(lua_tonumber(state, 1));
  if (level < 0 || level > 3) return RaiseTagged(state, "ERR Invalid debug level.");
  Interpreter& interpreter = Interpreter::Of(state);
  Bytes& line = interpreter.scratch().text;
  line.clear();
  for (int i = 2; i <= lua_gettop(state) && line.size() < kLineBytesMax; ++i) {
    const ByteView piece = BytesAt(state, i).substr(0, kLineBytesMax);
    line.append(i > 2 ? " " : "").append(piece);
  }
  interpreter.Outside([&] {
    interpreter.host().Log(static_cast<int>(level), line);
    return Status::Ok();
  });
  return 0;
}

int SetProtocol(lua_State* state) {
  if (lua_gettop(state) != 1) return RaiseTagged(state, "ERR redis.setresp() requires one argument.");
  const int64_t protocol = Truncated(lua_tonumber(state, 1));
  if (protocol != 2 && protocol != 3) return RaiseTagged(state, "ERR RESP version must be 2 or 3.");
  Interpreter::Of(state).scratch().answer.set_protocol(static_cast<int>(protocol));
  return 0;
}

/// Every write is replicated, whatever the script chooses.
int SetReplication(lua_State* state) {
  if (lua_gettop(state) != 1) return RaiseTagged(state, "ERR redis.set_repl() requires one argument.");
  const int64_t flags = Truncated(lua_tonumber(state, 1));
  if (flags >= 0 && flags <= 3) return 0;
  return RaiseTagged(state, "ERR Invalid replication flags. Use REPL_AOF, REPL_REPLICA, REPL_ALL or REPL_NONE.");
}

}  // namespace

void OpenRedis(lua_State* state) {
  static constexpr luaL_Reg kFunctions[] = {{"call", Call},
                                            {"pcall", CallProtected},
                                            {"acl_check_cmd", CheckAccess},
                                            {"register_function", RegisterFunction},
                                            {"status_reply", StatusReply},
                                            {"error_reply", ErrorReply},
                                            {"sha1hex", Sha1},
                                            {"log", WriteLog},
                                            {"setresp", SetProtocol},
                                            {"set_repl", SetReplication},
                                            {"replicate_commands", PushConstant<true>},
                                            {"breakpoint", PushConstant<false>},
                                            {"debug", PushConstant<false>},
                                            {nullptr, nullptr}};
  static constexpr std::pair<const char*, int> kNumbers[] = {
      {"LOG_DEBUG", 0}, {"LOG_VERBOSE", 1}, {"LOG_NOTICE", 2},   {"LOG_WARNING", 3}, {"REPL_NONE", 0},
      {"REPL_AOF", 1},  {"REPL_SLAVE", 2},  {"REPL_REPLICA", 2}, {"REPL_ALL", 3},    {"REDIS_VERSION_NUM", 0x070000}};
  luaL_register(state, "redis", kFunctions);
  for (const auto& [name, number] : kNumbers) {
    lua_pushinteger(state, number);
    lua_setfield(state, -2, name);
  }
  lua_pushliteral(state, "7.0.0");
  lua_setfield(state, -2, "REDIS_VERSION");
  lua_pop(state, 1);
}

}  // namespace orrery::lua
