#include "server/redis/lua/script_commands.h"

#include <fmt/format.h>

#include "server/redis/cluster/queries.h"
#include "server/redis/commands/arguments.h"
#include "server/redis/commands/shared.h"
#include "server/redis/commands/subcommands.h"
#include "server/redis/lua/script_run.h"
#include "server/redis/lua/script_store.h"
#include "server/redis/lua/sha1.h"

namespace orrery {
namespace {

constexpr size_t kScriptBytesMax = size_t{4} << 20;
constexpr size_t kShaDigits = 40;
/// For so long a cached script is taken to be in the database. SCRIPT FLUSH reaches other stores within that time.
constexpr uint64_t kScriptRecheckMs = 1000;

using ScriptPointer = std::shared_ptr<const RedisScript>;

Status NoSuchScript() {
  return RedisError("NOSCRIPT No matching script. Please use EVAL.");
}

/// The script, compiled. If it is not stored, `text` is stored; without that it is NOSCRIPT.
/// `loads`: it is to stay until SCRIPT FLUSH.
Result<ScriptPointer> ObtainScript(RedisCall& call, const Bytes& sha, const Bytes* text, bool loads) {
  ORRERY_ASSIGN_OR_RETURN(const uint64_t now_ms, call.transaction.NowMs());
  RedisScripts::Cached cached = call.shared.scripts->Find(sha);
  if (!loads && cached.stored_at_ms != 0 && now_ms < cached.stored_at_ms + kScriptRecheckMs) return cached.script;
  ORRERY_ASSIGN_OR_RETURN(const std::optional<StoredScript> stored, ReadScript(call.transaction, sha));
  if (!stored && text == nullptr) return NoSuchScript();
  if (cached.script == nullptr) {
    ORRERY_ASSIGN_OR_RETURN(cached.script, ScriptRun(call).Compile(sha, stored ? stored->text : *text));
  }
  if (!stored || (loads && !stored->loaded)) ORRERY_RETURN_IF_ERROR(WriteScript(call.transaction, sha, *text, loads));
  cached.stored_at_ms = stored && !stored->uncommitted ? now_ms : 0;
  call.shared.scripts->Remember(cached);
  return cached.script;
}

Status Evaluate(RedisCall& call) {
  const bool by_digest = call.command.name.starts_with("evalsha");
  if (by_digest && call[1].size() != kShaDigits) return NoSuchScript();
  ORRERY_ASSIGN_OR_RETURN(const size_t key_count, ParseScriptKeyCount(call));
  ORRERY_ASSIGN_OR_RETURN(const Bytes sha, by_digest ? Result<Bytes>(ToLower(call[1])) : DigestOfScript(call[1]));
  ORRERY_ASSIGN_OR_RETURN(const ScriptPointer script, ObtainScript(call, sha, by_digest ? nullptr : &call[1], false));
  return ScriptRun(call).Run(*script, {}, key_count, (call.command.flags & kRedisWrites) == 0);
}

Status LoadScript(RedisCall& call) {
  ORRERY_ASSIGN_OR_RETURN(const Bytes sha, DigestOfScript(call[2]));
  ORRERY_RETURN_IF_ERROR(ObtainScript(call, sha, &call[2], true).status());
  return call.ReplyBulk(sha);
}

Status ScriptsExist(RedisCall& call) {
  call.reply.Array(call.size() - 2);
  for (size_t i = 2; i < call.size(); ++i) {
    std::optional<StoredScript> stored;
    if (call[i].size() == kShaDigits) {
      ORRERY_ASSIGN_OR_RETURN(stored, ReadScript(call.transaction, ToLower(call[i])));
    }
    call.reply.Integer(stored ? 1 : 0);
  }
  return Status::Ok();
}

Status FlushScripts(RedisCall& call) {
  if (call.size() > 3 || (call.size() == 3 && !IsWord(call[2], "SYNC") && !IsWord(call[2], "ASYNC"))) {
    return RedisError("ERR SCRIPT FLUSH only support SYNC|ASYNC option");
  }
  ORRERY_RETURN_IF_ERROR(EraseScripts(call.transaction));
  ForgetRedisScripts(call.shared);
  return call.ReplyOk();
}

Status DebugScripts(RedisCall& call) {
  if (!IsWord(call[2], "NO")) return RedisError("ERR the Lua debugger is not supported");
  return call.ReplyOk();
}

constexpr RedisSubcommand kScriptSubcommands[] = {
    {"DEBUG", 3, DebugScripts, "NO", "Does nothing: there is no debugger."},
    {"EXISTS", -3, ScriptsExist, "sha1 [sha1 ...]", "Reports whether these scripts are stored."},
    {"FLUSH", -2, FlushScripts, "[ASYNC|SYNC]", "Removes all scripts."},
    {"KILL", 2, KillScripts, "", "Stops the long-running scripts of all stores, without effect."},
    {"LOAD", 3, LoadScript, "script", "Stores a script for EVALSHA at any store."},
};

Status ManageScripts(RedisCall& call) {
  return RunRedisSubcommand(call, kScriptSubcommands);
}

constexpr uint32_t kEvaluates = kRedisScript | kRedisNoScript;
constexpr RedisCommand kScriptCommands[] = {
    {"eval", -3, kEvaluates | kRedisWrites, Evaluate, 0, 0, 0, 2},
    {"evalsha", -3, kEvaluates | kRedisWrites, Evaluate, 0, 0, 0, 2},
    {"eval_ro", -3, kEvaluates | kRedisReads, Evaluate, 0, 0, 0, 2},
    {"evalsha_ro", -3, kEvaluates | kRedisReads, Evaluate, 0, 0, 0, 2},
    {"script", -2, kRedisNoScript, ManageScripts},
};

}  // namespace

Result<size_t> ParseScriptKeyCount(const RedisCall& call) {
  const std::optional<int64_t> key_count = ParseInteger(call[2]);
  if (!key_count) return RedisNotAnInteger();
  if (*key_count > static_cast<int64_t>(call.size()) - 3) {
    return RedisError("ERR Number of keys can't be greater than number of args");
  }
  if (*key_count < 0) return RedisError("ERR Number of keys can't be negative");
  return static_cast<size_t>(*key_count);
}

Result<Bytes> DigestOfScript(const Bytes& text) {
  if (text.size() <= kScriptBytesMax) return lua::Sha1Hex(text);
  return RedisError(fmt::format("ERR a script may have at most {} MiB", kScriptBytesMax >> 20));
}

Status KillScripts(RedisCall& call) {
  if (!KillRedisScripts(call.shared)) return RedisError("NOTBUSY No scripts in execution right now.");
  return call.ReplyOk();
}

std::span<const RedisCommand> RedisScriptCommands() {
  return kScriptCommands;
}

}  // namespace orrery
