#include "server/redis/lua/interpreter.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstring>

#include "runtime/fiber/long_work.h"
#include "server/redis/lua/libraries.h"
#include "server/redis/lua/replies.h"

namespace orrery::lua {
namespace {

constexpr const char* kChunkName = "@user_script";
constexpr const char* kLibraryChunkName = "@user_function";
constexpr uint64_t kInstructionsPerWorkUnit = 100;
constexpr size_t kBytesPerInstruction = 16;
/// One instruction may pass over a whole string or table. A slice of work (long_work.h) is over when its instructions
/// could have passed over 256 MB that way.
constexpr size_t kWorstBytesPerWorkUnit = size_t{256} << 10;
/// The allocator cannot shorten the period of a coroutine, so that is short from the start.
constexpr int kCoroutineCheckPeriod = 16;
constexpr size_t kErrorBytesMax = size_t{64} << 10;
/// Copying a heap is faster than loading bytecode of these sizes.
constexpr size_t kPreloadedBytecodeMin = size_t{2} << 10;
constexpr size_t kPreloadedBytecodeMax = size_t{128} << 10;
/// Of each interpreter.
constexpr size_t kPreloadedBytesMax = size_t{1} << 20;
constexpr const char* kPreloadedFunction = "preloaded";

void PushFunction(lua_State* state, ByteView bytecode) {
  if (luaL_loadbuffer(state, bytecode.data(), bytecode.size(), kChunkName) != 0) lua_error(state);
}

void PushList(lua_State* state, std::span<const Bytes> words) {
  lua_createtable(state, static_cast<int>(words.size()), 0);
  int index = 0;
  for (const Bytes& word : words) {
    PushBytes(state, word);
    Interpreter::Of(state).Spend(1 + word.size() / kBytesPerInstruction);
    lua_rawseti(state, -2, ++index);
  }
}

/// Runs the chunk on top of the stack as lua_pcall does, without results.
int RunLibrary(lua_State* state, int handler) {
  Interpreter::Scratch& scratch = Interpreter::Of(state).scratch();
  scratch.is_in_library = true;
  const int failed = lua_pcall(state, 0, 0, handler);
  scratch.is_in_library = false;
  return failed;
}

/// Runs the chunk on top of the stack, and leaves the result or the error there. `handler`: as of lua_pcall.
int CallScript(lua_State* state, const Interpreter::Script& script, int handler) {
  if (script.is_library) {
    Interpreter::Of(state).scratch().wanted = script.name;
    if (const int failed = RunLibrary(state, handler); failed != 0) return failed;
    lua_getfield(state, LUA_REGISTRYINDEX, kWantedFunction);
  }
  PushList(state, script.keys);
  PushList(state, script.arguments);
  if (!script.is_library) {
    SetGlobal(state, "ARGV");
    SetGlobal(state, "KEYS");
  }
  return lua_pcall(state, script.is_library ? 2 : 0, 1, handler);
}

/// The error handler of a script: notes the line that raised the error in the integer that is its upvalue.
int NoteErrorLine(lua_State* state) {
  int* line = static_cast<int*>(lua_touserdata(state, lua_upvalueindex(1)));
  lua_Debug frame;
  for (int level = 1; *line <= 0 && level < 100 && lua_getstack(state, level, &frame) != 0; ++level) {
    lua_getinfo(state, "l", &frame);
    *line = frame.currentline;
  }
  return 1;
}

/// Writes the error on top of the stack.
void WriteRaised(lua_State* state, const Interpreter::Script& script, int line, RespWriter& reply) {
  const bool tagged = lua_istable(state, -1);
  if (tagged) {
    lua_pushliteral(state, "err");
    lua_rawget(state, -2);
  }
  const bool text = lua_isstring(state, -1) != 0;
  const ByteView message = text ? BytesAt(state, -1).substr(0, kErrorBytesMax) : "unknown error";
  Interpreter::Of(state).Outside([&] {
    reply.Error(fmt::format("{}{} script: {}, on {}:{}.", tagged && text ? "" : "ERR ", message, script.name,
                            script.is_library ? kLibraryChunkName : kChunkName, line));
    return Status::Ok();
  });
}

Status ScriptMemoryError() {
  return Status(StatusCode::kInvalidArgument,
                fmt::format("ERR Script killed: not enough memory, the limit is {} MiB. It had no effect.",
                            kMemoryBytesMax >> 20));
}

}  // namespace

Result<std::unique_ptr<Interpreter>> Interpreter::Create() {
  ORRERY_ASSIGN_OR_RETURN(std::unique_ptr<Heap> heap, Heap::Create());
  std::unique_ptr<Interpreter> self(new Interpreter(std::move(heap)));
  const bool opened = self->stack_.Run([&self] {
    lua_State* state = self->state_ = lua_newstate(Reallocate, self.get());
    OpenSandbox(state);
    // The first collection comes at about 1 MB, which most scripts never reach.
    const int usual_pause = lua_gc(state, LUA_GCSETPAUSE, 2500);
    lua_gc(state, LUA_GCCOLLECT, 0);
    lua_gc(state, LUA_GCSETPAUSE, usual_pause);
    lua_sethook(state, OnInstructions, LUA_MASKCOUNT, kInstructionsPerCheck);
  });
  ORRERY_ASSERT(opened);
  self->heap_->TakeSnapshot();
  return self;
}

Interpreter& Interpreter::Of(lua_State* state) {
  void* self = nullptr;
  lua_getallocf(state, &self);
  return *static_cast<Interpreter*>(self);
}

Status Interpreter::Enter(Host& host, FunctionRef<void(lua_State*)> body, Heap::Image* after) {
  struct Reset {
    ~Reset() {
      self.heap_->Restore();
      Scratch used;
      std::swap(used, self.scratch_);
      self.host_ = nullptr;
    }
    Interpreter& self;
  } const reset{*this};
  host_ = &host;
  stopped_ = Status::Ok();
  unpaid_ = 0;
  allowed_bytes_ = kUnchargedMemoryBytes;
  uninterrupted_ = false;
  stack_.Run([&] {
    const auto call_body = [](lua_State* state) {
      (*static_cast<FunctionRef<void(lua_State*)>*>(lua_touserdata(state, 1)))(state);
      return 0;
    };
    if (lua_cpcall(state_, call_body, &body) == 0) return;
    const ByteView message = BytesAt(state_, -1).substr(0, kErrorBytesMax);
    Outside([message] { return Status(StatusCode::kInvalidArgument, "ERR " + Printable(message, kErrorBytesMax)); });
  });
  if (after != nullptr && stopped_.ok()) *after = heap_->Copy();
  return stopped_;
}

Result<Bytes> Interpreter::Compile(ByteView source, bool is_library, Host& host) {
  Bytes bytecode;
  ORRERY_RETURN_IF_ERROR(Enter(host, [&](lua_State* state) {
    if (LoadText(state, source, is_library ? kLibraryChunkName : kChunkName) != 0) {
      luaL_error(state, "Error compiling %s: %s", is_library ? "function" : "script (new function)",
                 lua_tostring(state, -1));
    }
    const auto append = [](lua_State*, const void* piece, size_t size, void* to) {
      static_cast<Bytes*>(to)->append(static_cast<const char*>(piece), size);
      return 0;
    };
    lua_dump(state, append, &bytecode);
  }));
  return bytecode;
}

Result<std::vector<Function>> Interpreter::ListFunctions(ByteView bytecode, Host& host) {
  std::vector<Function> functions;
  ORRERY_RETURN_IF_ERROR(Enter(host, [&](lua_State* state) {
    PushFunction(state, bytecode);
    if (RunLibrary(state, 0) != 0) {
      luaL_error(state, "Error registering functions: %s",
                 lua_isstring(state, -1) != 0 ? lua_tostring(state, -1) : "unknown error");
    }
    functions.swap(scratch_.registered);
  }));
  return functions;
}

Status Interpreter::Preload(ByteView bytecode, Host& host) {
  auto known = std::ranges::find(preloaded_, bytecode, &Preloaded::bytecode);
  if (known == preloaded_.end()) {
    Preloaded added{.bytecode = Bytes(bytecode), .heap = {}};
    const auto load = [bytecode](lua_State* state) {
      PushFunction(state, bytecode);
      lua_setfield(state, LUA_REGISTRYINDEX, kPreloadedFunction);
    };
    ORRERY_RETURN_IF_ERROR(Enter(host, load, &added.heap));
    known = preloaded_.insert(preloaded_.begin(), std::move(added));
  }
  heap_->Load(known->heap);
  size_t bytes = 0;
  std::erase_if(preloaded_, [&bytes](const Preloaded& each) {
    bytes += each.bytecode.size() + each.heap.blocks.size();
    return bytes > kPreloadedBytesMax;
  });
  return Status::Ok();
}

Status Interpreter::Run(const Script& script, Host& host, RespWriter& reply) {
  const bool preloads =
      script.bytecode.size() >= kPreloadedBytecodeMin && script.bytecode.size() <= kPreloadedBytecodeMax;
  if (preloads) ORRERY_RETURN_IF_ERROR(Preload(script.bytecode, host));
  return Enter(host, [&](lua_State* state) {
    int line = 0;
    lua_pushlightuserdata(state, &line);
    lua_pushcclosure(state, NoteErrorLine, 1);
    preloads ? lua_getfield(state, LUA_REGISTRYINDEX, kPreloadedFunction) : PushFunction(state, script.bytecode);
    CallScript(state, script, lua_gettop(state) - 1) == 0 ? WriteReply(state, reply)
                                                          : WriteRaised(state, script, line, reply);
    Pay(0);
  });
}

void Interpreter::Outside(FunctionRef<Status()> call) {
  stack_.Outside([&] {
    stopped_ = call();
    return stopped_.ok();
  });
}

void Interpreter::Pay(size_t work_at_least) {
  const uint64_t instructions = std::exchange(unpaid_, 0);
  const size_t work = std::max<size_t>(work_at_least, instructions / kInstructionsPerWorkUnit);
  Outside([&] { return host_->Spend(instructions, work); });
}

void Interpreter::Reserve(size_t bytes) {
  if (bytes > kMemoryBytesMax || heap_->used_bytes() > kMemoryBytesMax - bytes)
    Outside([] { return ScriptMemoryError(); });
  ReserveBeside(bytes);
}

void Interpreter::ReserveBeside(size_t bytes) {
  constexpr size_t kStepBytes = size_t{1} << 20;
  const size_t needed = heap_->used_bytes() + bytes;
  if (needed <= allowed_bytes_) return;
  allowed_bytes_ = needed <= kSmallMemoryBytes ? std::min(2 * needed, kSmallMemoryBytes) : needed + kStepBytes;
  Outside([this] { return host_->AdmitLargeMemory(allowed_bytes_); });
}

int Interpreter::CallUninterrupted(lua_State* state, int arguments, int results) {
  uninterrupted_ = true;
  const int failed = lua_pcall(state, arguments, results, 0);
  uninterrupted_ = false;
  return failed;
}

int Interpreter::LoadText(lua_State* state, ByteView text, const char* name) {
  if (text.starts_with(LUA_SIGNATURE[0])) {
    lua_pushliteral(state, "bytecode cannot be loaded");
    return LUA_ERRSYNTAX;
  }
  const auto read = [](lua_State* reader, void* rest, size_t* size) {
    // Some expressions take quadratic time to compile.
    constexpr size_t kPieceBytes = 64;
    constexpr uint64_t kInstructionsPerPiece = 500;
    auto* unread = static_cast<ByteView*>(rest);
    const char* piece = unread->data();
    *size = std::min(unread->size(), kPieceBytes);
    unread->remove_prefix(*size);
    Of(reader).Spend(kInstructionsPerPiece);
    return piece;
  };
  // The parser of Lua 5.1 does not protect the chunk's name from the collector.
  lua_pushstring(state, name);
  const int failed = lua_load(state, read, &text, name);
  lua_remove(state, -2);
  return failed;
}

void Interpreter::LimitThread(lua_State* thread) {
  lua_sethook(thread, OnInstructions, LUA_MASKCOUNT, kCoroutineCheckPeriod);
}

int Interpreter::CheckPeriod() const {
  const size_t period = kWorkUnitsPerSlice * kWorstBytesPerWorkUnit / std::max<size_t>(heap_->largest_bytes(), 1);
  return static_cast<int>(std::clamp<size_t>(period, 1, kInstructionsPerCheck));
}

void Interpreter::OnInstructions(lua_State* state, lua_Debug*) {
  Interpreter& self = Of(state);
  const auto instructions = static_cast<size_t>(lua_gethookcount(state));
  self.unpaid_ += instructions;
  const size_t worst = instructions * self.heap_->largest_bytes() / kWorstBytesPerWorkUnit;
  if (worst > 0 || self.unpaid_ >= kInstructionsPerCheck) self.Pay(worst);
}

void* Interpreter::Reallocate(void* interpreter, void* block, size_t old_bytes, size_t bytes) {
  constexpr uint64_t kInstructionsPerAllocation = 4;
  Interpreter& self = *static_cast<Interpreter*>(interpreter);
  Heap& heap = *self.heap_;
  if (bytes > kMemoryBytesMax) self.Reserve(bytes);
  if (block != nullptr && bytes > 0 && Heap::BlockBytes(bytes) == Heap::BlockBytes(old_bytes)) return block;
  self.Spend(kInstructionsPerAllocation + bytes / kBytesPerInstruction);
  void* moved = nullptr;
  if (bytes > 0) {
    if (!self.uninterrupted_) self.Reserve(heap.GrowthBy(bytes));
    const size_t largest = heap.largest_bytes();
    moved = heap.Allocate(bytes);
    if (moved == nullptr) self.Outside([] { return ScriptMemoryError(); });
    if (heap.largest_bytes() > largest && self.CheckPeriod() < kInstructionsPerCheck) {
      lua_sethook(self.state_, OnInstructions, LUA_MASKCOUNT, self.CheckPeriod());
    }
    if (block != nullptr && moved != nullptr) std::memcpy(moved, block, std::min(bytes, old_bytes));
  }
  if (block != nullptr) heap.Free(block, old_bytes);
  return moved;
}

}  // namespace orrery::lua
