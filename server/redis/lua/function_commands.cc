#include <bit>

#include "server/redis/commands/arguments.h"
#include "server/redis/commands/dump/rdb.h"
#include "server/redis/commands/shared.h"
#include "server/redis/commands/subcommands.h"
#include "server/redis/data/glob.h"
#include "server/redis/lua/library_store.h"
#include "server/redis/lua/script_commands.h"
#include "server/redis/lua/script_run.h"

// Every call reads its function's row, so a change of a library holds at all stores once it is acknowledged.

namespace orrery {
namespace {

using LibraryPointer = std::shared_ptr<const RedisScript>;

/// Among the compiled scripts. No EVALSHA can name it.
Bytes CacheKeyOfLibrary(const Bytes& digest) {
  return "library " + digest;
}

Result<LibraryPointer> CompileLibrary(RedisCall& call, const Bytes& code) {
  ORRERY_ASSIGN_OR_RETURN(const Bytes digest, DigestOfScript(code));
  ORRERY_ASSIGN_OR_RETURN(LibraryPointer compiled, ScriptRun(call).CompileLibrary(CacheKeyOfLibrary(digest), code));
  call.shared.scripts->Remember({.script = compiled});
  return compiled;
}

Status CallFunction(RedisCall& call) {
  ORRERY_ASSIGN_OR_RETURN(const std::optional<StoredFunction> function, ReadFunction(call.transaction, call[1]));
  if (!function) return RedisError("ERR Function not found");
  if (!ParseInteger(call[2])) return RedisError("ERR Bad number of keys provided");
  ORRERY_ASSIGN_OR_RETURN(const size_t key_count, ParseScriptKeyCount(call));
  const bool is_read_only = (function->flags & lua::kNoWrites) != 0;
  if (!is_read_only && (call.command.flags & kRedisWrites) == 0) {
    return RedisError("ERR Can not execute a script with write flag using *_ro command.");
  }
  LibraryPointer compiled = call.shared.scripts->Find(CacheKeyOfLibrary(function->digest)).script;
  if (compiled == nullptr) {
    ORRERY_ASSIGN_OR_RETURN(const std::optional<RedisLibrary> library,
                            ReadLibrary(call.transaction, function->library));
    if (!library) return RedisError("ERR Library not found");
    ORRERY_ASSIGN_OR_RETURN(compiled, CompileLibrary(call, library->code));
  }
  return ScriptRun(call).Run(*compiled, function->name, key_count, is_read_only);
}

/// Returns its name.
Result<Bytes> AddLibrary(RedisCall& call, const Bytes& code, bool replaces) {
  ORRERY_ASSIGN_OR_RETURN(const Bytes name, LibraryNameIn(code));
  ORRERY_ASSIGN_OR_RETURN(const std::optional<RedisLibrary> old, ReadLibrary(call.transaction, name));
  if (old && old->code == code && call.scope == RedisScope::kRepeated) return name;
  if (old && !replaces) return RedisError("ERR Library '" + name + "' already exists");
  ORRERY_ASSIGN_OR_RETURN(const LibraryPointer compiled, CompileLibrary(call, code));
  ORRERY_ASSIGN_OR_RETURN(std::vector<lua::Function> functions, ScriptRun(call).ListFunctions(*compiled));
  if (functions.empty()) return RedisError("ERR No functions registered");
  if (old) ORRERY_RETURN_IF_ERROR(EraseLibrary(call.transaction, *old));
  ORRERY_RETURN_IF_ERROR(
      WriteLibrary(call.transaction, {.name = name, .code = code, .functions = std::move(functions)}));
  return name;
}

Status LoadLibrary(RedisCall& call) {
  for (size_t i = 2; i + 1 < call.size(); ++i) {
    if (!IsWord(call[i], "REPLACE")) return RedisError("ERR Unknown option given: " + EchoedWord(call[i]));
  }
  ORRERY_ASSIGN_OR_RETURN(const Bytes name, AddLibrary(call, call.words.back(), call.size() > 3));
  return call.ReplyBulk(name);
}

Status DeleteLibrary(RedisCall& call) {
  ORRERY_ASSIGN_OR_RETURN(const std::optional<RedisLibrary> library, ReadLibrary(call.transaction, call[2]));
  if (!library) return call.scope == RedisScope::kRepeated ? call.ReplyOk() : RedisError("ERR Library not found");
  call.reply.Ok();
  return EraseLibrary(call.transaction, *library);
}

Status FlushLibraries(RedisCall& call) {
  if (call.size() > 3) return RedisBadSubcommand(call);
  if (call.size() == 3 && !IsWord(call[2], "SYNC") && !IsWord(call[2], "ASYNC")) {
    return RedisError("ERR FUNCTION FLUSH only supports SYNC|ASYNC option");
  }
  call.reply.Ok();
  return EraseLibraries(call.transaction);
}

void DescribeFunction(const lua::Function& function, RespWriter& reply) {
  reply.Map(3);
  reply.Field("name", function.name);
  reply.Bulk("description");
  function.description ? reply.Bulk(*function.description) : reply.Null();
  reply.Bulk("flags");
  reply.Set(static_cast<size_t>(std::popcount(function.flags % (1U << std::size(lua::kScriptFlags)))));
  for (size_t i = 0; i < std::size(lua::kScriptFlags); ++i) {
    if ((function.flags >> i & 1) != 0) reply.Simple(lua::kScriptFlags[i]);
  }
}

Status ListLibraries(RedisCall& call) {
  bool with_code = false;
  const Bytes* pattern = nullptr;
  for (size_t i = 2; i < call.size(); ++i) {
    if (!with_code && IsWord(call[i], "WITHCODE")) {
      with_code = true;
    } else if (pattern == nullptr && IsWord(call[i], "LIBRARYNAME")) {
      if (++i == call.size()) return RedisError("ERR library name argument was not given");
      pattern = &call[i];
    } else {
      return RedisError("ERR Unknown argument " + EchoedWord(call[i]));
    }
  }
  ORRERY_ASSIGN_OR_RETURN(std::vector<RedisLibrary> libraries, ReadLibraries(call.transaction));
  const TrashOnExit free_libraries(call.trash(), libraries);
  std::erase_if(libraries, [pattern](const RedisLibrary& library) {
    return pattern != nullptr && !MatchesGlob(ToLower(*pattern), ToLower(library.name));
  });
  call.reply.Array(libraries.size());
  for (const RedisLibrary& library : libraries) {
    call.reply.Map(with_code ? 4 : 3);
    call.reply.Field("library_name", library.name);
    call.reply.Field("engine", "LUA");
    call.reply.Bulk("functions");
    call.reply.Array(library.functions.size());
    for (const lua::Function& function : library.functions) DescribeFunction(function, call.reply);
    if (!with_code) continue;
    call.reply.Field("library_code", library.code);
  }
  return Status::Ok();
}

Status DumpLibraries(RedisCall& call) {
  ORRERY_ASSIGN_OR_RETURN(std::vector<RedisLibrary> libraries, ReadLibraries(call.transaction));
  const TrashOnExit free_libraries(call.trash(), libraries);
  RdbWriter out;
  for (RedisLibrary& library : libraries) {
    out.Type(RdbType::kFunctionLibrary);
    out.String(std::exchange(library.code, {}));
  }
  out.Reply(RdbVersion::kRedis7, call.reply);
  return Status::Ok();
}

Status RestoreLibraries(RedisCall& call) {
  if (call.size() > 4) return RedisBadSubcommand(call);
  const ByteView policy = call.size() == 4 ? ByteView(call[3]) : "APPEND";
  if (!IsWord(policy, "APPEND") && !IsWord(policy, "REPLACE") && !IsWord(policy, "FLUSH")) {
    return RedisError("ERR Wrong restore policy given, value should be either FLUSH, APPEND or REPLACE.");
  }
  ORRERY_ASSIGN_OR_RETURN(RdbReader in, RdbReader::Open(call[2], call.transaction));
  if (IsWord(policy, "FLUSH")) ORRERY_RETURN_IF_ERROR(EraseLibraries(call.transaction));
  while (!in.AtEnd()) {
    if (in.Type() != RdbType::kFunctionLibrary) return RedisError("ERR given type is not a function");
    ORRERY_ASSIGN_OR_RETURN(const Bytes code, in.String());
    ORRERY_RETURN_IF_ERROR(AddLibrary(call, code, IsWord(policy, "REPLACE")).status());
  }
  return call.ReplyOk();
}

/// Many functions run at once, and none keeps the server busy, so it names none as running.
Status CountLibraries(RedisCall& call) {
  ORRERY_ASSIGN_OR_RETURN(std::vector<RedisLibrary> libraries, ReadLibraries(call.transaction));
  const TrashOnExit free_libraries(call.trash(), libraries);
  int64_t functions = 0;
  for (const RedisLibrary& library : libraries) functions += std::ssize(library.functions);
  RespWriter& reply = call.reply;
  reply.Map(2);
  reply.Bulk("running_script");
  reply.Null();
  reply.Bulk("engines");
  reply.Map(1);
  reply.Bulk("LUA");
  reply.Map(2);
  reply.Field("libraries_count", std::ssize(libraries));
  reply.Field("functions_count", functions);
  return Status::Ok();
}

constexpr RedisSubcommand kFunctionSubcommands[] = {
    {"DELETE", 3, DeleteLibrary, "library", "Removes a library with its functions."},
    {"DUMP", 2, DumpLibraries, "", "Returns all libraries as a payload for FUNCTION RESTORE."},
    {"FLUSH", -2, FlushLibraries, "[ASYNC|SYNC]", "Removes all libraries."},
    {"KILL", 2, KillScripts, "", "As SCRIPT KILL."},
    {"LIST", -2, ListLibraries, "[LIBRARYNAME pattern] [WITHCODE]", "Describes the libraries and their functions."},
    {"LOAD", -3, LoadLibrary, "[REPLACE] code", "Stores a library for FCALL at any store."},
    {"RESTORE", -3, RestoreLibraries, "payload [APPEND|REPLACE|FLUSH]",
     "Loads the libraries of FUNCTION DUMP, all or none."},
    {"STATS", 2, CountLibraries, "", "Counts the libraries and their functions."},
};

Status ManageFunctions(RedisCall& call) {
  return RunRedisSubcommand(call, kFunctionSubcommands);
}

constexpr RedisCommand kFunctionCommands[] = {
    {"fcall", -3, kRedisScript | kRedisNoScript | kRedisWrites, CallFunction, 0, 0, 0, 2},
    {"fcall_ro", -3, kRedisScript | kRedisNoScript | kRedisReads, CallFunction, 0, 0, 0, 2},
    {"function", -2, kRedisNoScript, ManageFunctions},
};

}  // namespace

std::span<const RedisCommand> RedisFunctionCommands() {
  return kFunctionCommands;
}

}  // namespace orrery
