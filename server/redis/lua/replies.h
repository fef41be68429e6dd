#pragma once

#include "runtime/base/bytes.h"

struct lua_State;

namespace orrery {
class RespWriter;
}

/// Converts between RESP and Lua values by Redis' rules. Runs on the interpreter's side stack.
namespace orrery::lua {

/// Pushes the value of one answer that RespWriter has written in `protocol`.
void PushAnswer(lua_State* state, ByteView answer, int protocol);
/// Pushes {`field` = `text`}.
void PushTagged(lua_State* state, const char* field, ByteView text);
/// Writes the value on top of the stack as a reply, and pops it.
void WriteReply(lua_State* state, RespWriter& reply);

}  // namespace orrery::lua
