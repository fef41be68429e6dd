#include "server/redis/lua/script_run.h"

#include <algorithm>

#include "runtime/base/probe.h"
#include "runtime/clock.h"
#include "runtime/log.h"
#include "runtime/runtime.h"
#include "server/redis/commands/admin/monitor.h"
#include "server/redis/commands/arguments.h"
#include "server/redis/commands/event_names.h"
#include "server/redis/commands/permissions.h"
#include "server/redis/commands/shared.h"
#include "server/redis/data/access.h"

namespace orrery {
namespace {

constexpr uint64_t kScriptInstructionsMax = 500'000'000;
/// Time is limited as well, because one instruction may pass over a long string.
constexpr Duration kScriptComputingMax = seconds(5);
constexpr Duration kScriptDurationMax = seconds(30);
/// Up to here a script is short: it is not killed for taking long, which is somebody else's fault then.
constexpr size_t kShortScriptWork = 10 * kWorkUnitsPerSlice;
/// Up to here it may share a transaction.
constexpr size_t kSharedScriptWork = 2 * kWorkUnitsPerSlice;
constexpr size_t kScriptMessageBytesMax = size_t{64} << 20;
constexpr int kScriptLogLinesMax = 100;

Status ScriptKilled(std::string_view why) {
  return RedisError(fmt::format("ERR Script killed{}. It had no effect.", why));
}

/// Takes the first word off `line`, with the separator behind it.
ByteView TakeUpTo(ByteView& line, char separator) {
  const ByteView word = line.substr(0, line.find(separator));
  line.remove_prefix(std::min(word.size() + 1, line.size()));
  YieldAfterWork();
  return word;
}

/// As Redis reads a word that ends in quotes: name="a" and "name=a" both mean name=a.
Bytes WithoutQuotes(ByteView word) {
  const size_t open = word.find_first_of("\"'");
  if (open == ByteView::npos || open + 1 == word.size() || word.back() != word[open]) return Bytes(word);
  return Bytes(word.substr(0, open)).append(word.substr(open + 1, word.size() - open - 2));
}

/// Takes "#!lua flags=..." off `text`, but for the end of its line. Returns whether it forbids writes.
Result<bool> TakeShebang(ByteView& text) {
  if (!text.starts_with("#!")) return false;
  if (text.find('\n') == ByteView::npos) return RedisError("ERR Invalid script shebang");
  ByteView line = text.substr(0, text.find('\n'));
  text.remove_prefix(line.size());
  if (line.ends_with('\r')) line.remove_suffix(1);
  if (const ByteView engine = TakeUpTo(line, ' '); engine != "#!lua") {
    return RedisError("ERR Unexpected engine in script shebang: " + EchoedWord(engine));
  }
  bool read_only = false;
  while (!line.empty()) {
    ByteView option = TakeUpTo(line, ' ');
    if (option.empty()) continue;
    if (!option.starts_with("flags=")) return RedisError("ERR Unknown lua shebang option: " + EchoedWord(option));
    for (TakeUpTo(option, '='); !option.empty();) {
      const ByteView flag = TakeUpTo(option, ',');
      if (std::ranges::count(lua::kScriptFlags, flag) == 0) {
        return RedisError("ERR Unexpected flag in script shebang: " + EchoedWord(flag));
      }
      read_only = read_only || flag == "no-writes";
    }
  }
  return read_only;
}

bool HasBlockOption(const RedisCommand& command, const RespCommand& words) {
  if (command.halved_behind.empty()) return false;
  for (size_t i = 1; i < words.size() && !IsWord(words[i], "STREAMS"); i += IsWord(words[i], "GROUP") ? 3 : 1) {
    if (IsWord(words[i], "BLOCK")) return true;
  }
  return false;
}

}  // namespace

Result<Bytes> LibraryNameIn(ByteView code) {
  if (!code.starts_with("#!")) return RedisError("ERR Missing library metadata");
  if (code.find('\n') == ByteView::npos) return RedisError("ERR Invalid library metadata");
  ByteView line = code.substr(2, code.find('\n') - 2);
  if (line.ends_with('\r')) line.remove_suffix(1);
  if (const ByteView engine = TakeUpTo(line, ' '); !IsWord(engine, "LUA")) {
    return RedisError("ERR Engine '" + EchoedWord(engine) + "' not found");
  }
  std::optional<Bytes> name;
  while (!line.empty()) {
    const Bytes option = WithoutQuotes(TakeUpTo(line, ' '));
    if (option.empty()) continue;
    if (!IsWord(option.substr(0, 5), "NAME="))
      return RedisError("ERR Invalid metadata value given: " + EchoedWord(option));
    if (name) return RedisError("ERR Invalid metadata value, name argument was given multiple times");
    name = option.substr(5);
  }
  if (!name) return RedisError("ERR Library name was not given");
  if (!lua::IsValidName(*name)) return RedisError(Bytes("ERR Library ") + lua::kNameRule);
  return *name;
}

ScriptRun::ScriptRun(RedisCall& call)
    : call_(call),
      runtime_(call.shared.scripts->runtime()),
      loan_(*call.shared.scripts),
      choices_(call.choices),
      memory_(call.shared.memory) {}

Result<lua::Interpreter*> ScriptRun::TakeInterpreter() {
  Result<lua::Interpreter*> interpreter = loan_.Take(Deadline::After(runtime_.clock.Now(), kRedisPatience));
  began_ = runtime_.clock.Now();
  return interpreter;
}

Result<std::shared_ptr<const RedisScript>> ScriptRun::Compile(const Bytes& sha, ByteView text) {
  RedisScript script{.sha = sha};
  ORRERY_ASSIGN_OR_RETURN(script.read_only, TakeShebang(text));
  ORRERY_ASSIGN_OR_RETURN(lua::Interpreter * interpreter, TakeInterpreter());
  ORRERY_ASSIGN_OR_RETURN(script.bytecode, interpreter->Compile(text, false, *this));
  return std::make_shared<const RedisScript>(std::move(script));
}

Result<std::shared_ptr<const RedisScript>> ScriptRun::CompileLibrary(const Bytes& key, ByteView code) {
  RedisScript library{.sha = key};
  code.remove_prefix(std::min(code.find('\n'), code.size()));
  ORRERY_ASSIGN_OR_RETURN(lua::Interpreter * interpreter, TakeInterpreter());
  ORRERY_ASSIGN_OR_RETURN(library.bytecode, interpreter->Compile(code, true, *this));
  return std::make_shared<const RedisScript>(std::move(library));
}

Result<std::vector<lua::Function>> ScriptRun::ListFunctions(const RedisScript& library) {
  ORRERY_ASSIGN_OR_RETURN(lua::Interpreter * interpreter, TakeInterpreter());
  return interpreter->ListFunctions(library.bytecode, *this);
}

Status ScriptRun::Run(const RedisScript& script, ByteView function, size_t key_count, bool read_only) {
  read_only_ = read_only || script.read_only;
  savepoint_ = call_.transaction.Save();
  ORRERY_ASSIGN_OR_RETURN(lua::Interpreter * interpreter, TakeInterpreter());
  const std::span<const Bytes> rest = std::span(call_.words).subspan(3);
  return interpreter->Run({.bytecode = script.bytecode,
                           .name = function.empty() ? ByteView(script.sha) : function,
                           .is_library = !function.empty(),
                           .keys = rest.first(key_count),
                           .arguments = rest.subspan(key_count)},
                          *this, call_.reply);
}

Status ScriptRun::RunAlone() {
  ORRERY_PROBE(runtime_.probes, "redis.script.runs_alone");
  *call_.needs_own_transaction = true;
  return Status(StatusCode::kCancelled, "the script needs a transaction of its own");
}

Status ScriptRun::Spend(uint64_t instructions, size_t work) {
  instructions_ += instructions;
  work_ += work;
  if (shares_transaction() && work_ > kSharedScriptWork) return RunAlone();
  if (instructions_ > kScriptInstructionsMax) {
    return ScriptKilled(fmt::format(": it ran more than {} instructions", kScriptInstructionsMax));
  }
  YieldAfterWork(work);
  if (work_ <= kShortScriptWork) return Status::Ok();
  if (loan_.MarkLongRunning()) return ScriptKilled(" by user with SCRIPT KILL");
  const Duration took = runtime_.clock.Now() - began_;
  if (took - waited_ <= kScriptComputingMax && took <= kScriptDurationMax) return Status::Ok();
  return ScriptKilled(fmt::format(": it computed for more than {} s, or took more than {} s with its commands",
                                  kScriptComputingMax / seconds(1), kScriptDurationMax / seconds(1)));
}

Status ScriptRun::AdmitLargeMemory(size_t bytes) {
  if (bytes <= lua::kSmallMemoryBytes) return ChargeRedisMemory(memory_, bytes);
  if (shares_transaction()) return RunAlone();
  const Instant before = runtime_.clock.Now();
  const Status status = loan_.Enlarge(Deadline::After(before, kRedisPatience));
  waited_ += runtime_.clock.Now() - before;
  return status.ok() ? ChargeRedisMemory(memory_, bytes) : status;
}

Result<const RedisCommand*> ScriptRun::Admit(const RespCommand& words) const {
  const RedisCommand* command = call_.shared.commands.Find(ToLower(words.front()));
  if (command == nullptr) return RedisError("ERR Unknown Redis command called from script");
  if (!command->TakesWords(words.size()))
    return RedisError("ERR Wrong number of args calling Redis command from script");
  if ((command->flags & (kRedisControl | kRedisNoScript)) != 0) {
    return RedisError("ERR This Redis command is not allowed from script");
  }
  if (read_only_ && (command->flags & (kRedisWrites | kRedisPublishes)) != 0) {
    return RedisError("ERR Write commands are not allowed from read-only scripts.");
  }
  if (HasBlockOption(*command, words)) {
    return RedisError(fmt::format("ERR {} command is not allowed with BLOCK option from scripts", command->name));
  }
  if (const Rights* limits = call_.transaction.limits(); limits != nullptr) {
    ORRERY_RETURN_IF_ERROR(CheckRedisCommand(*limits, choices_.database, *command, words));
  }
  return command;
}

Status ScriptRun::Call(const RespCommand& words, RespWriter& answer) {
  const Result<const RedisCommand*> command = Admit(words);
  const bool walks_keys =
      command.ok() && ((*command)->flags & (kRedisReads | kRedisWrites)) != 0 && (*command)->KeysIn(words).empty();
  if (walks_keys && shares_transaction()) return RunAlone();
  if (command.ok() && call_.shared.channels.is_monitored()) ShowToMonitors(**command, words);
  call_.transaction.Squash(savepoint_);
  const Instant before = runtime_.clock.Now();
  const size_t savepoint = call_.transaction.Save();
  Status status = command.ok() ? RunCommand(**command, words, answer) : command.status();
  waited_ += runtime_.clock.Now() - before;
  if (!IsRedisAnswer(status) || IsRedisMemoryError(status) || call_.transaction.exhausted()) return status;
  if (IsAccessDenied(status) && call_.shared.authority != nullptr) {
    call_.shared.authority->AuditRefusal("Redis " + ToLower(words.front()) + " in a script", status);
  }
  call_.transaction.ReturnTo(savepoint);
  answer.Clear();
  answer.Error(RedisErrorWords(status));
  return Status::Ok();
}

/// As messages, so that monitors see only the run that commits.
void ScriptRun::ShowToMonitors(const RedisCommand& command, const RespCommand& words) {
  constexpr size_t kMonitoredScriptBytesMax = size_t{1} << 20;
  const bool is_forwarded = call_.client == 0;
  if (is_forwarded || monitored_bytes_ > kMonitoredScriptBytesMax) return;
  PushInSlices(call_.publishes, call_.shared.monitor->DescribeCommand(command, words, choices_.database, "lua"));
  monitored_bytes_ += call_.publishes.back().text.size();
}

/// A command that would block answers as if its time were over.
Status ScriptRun::RunCommand(const RedisCommand& command, const RespCommand& words, RespWriter& answer) {
  Bytes position;
  while (true) {
    RedisCall inner{.command = command,
                    .words = words,
                    .client = call_.client,
                    .choices = choices_,
                    .shared = call_.shared,
                    .transaction = call_.transaction,
                    .reply = answer,
                    .position = std::move(position)};
    call_.trash().Free();
    ORRERY_RETURN_IF_ERROR(WriteRedisReply(answer, call_.shared.memory, [&] { return RunWithRedisEvents(inner); }));
    if (!inner.publishes.empty()) return Publish(std::move(inner.publishes.front()), answer);
    if (!inner.goes_on) return Status::Ok();
    position = std::move(inner.position);
    answer.Clear();
  }
}

/// The message is sent after the commit, so the script learns only of the subscribers at this store.
Status ScriptRun::Publish(RedisMessage message, RespWriter& answer) {
  published_bytes_ += message.channel.size() + message.text.size() + kRedisRowOverheadBytes;
  if (published_bytes_ > kScriptMessageBytesMax) {
    return RedisError(fmt::format("ERR a script may publish at most {} MiB", kScriptMessageBytesMax >> 20));
  }
  answer.Integer(static_cast<int64_t>(call_.shared.channels.CountReceivers(message)));
  PushInSlices(call_.publishes, std::move(message));
  return Status::Ok();
}

/// What a command needs of its keys depends on its options, so it is run and undone.
Result<bool> ScriptRun::IsPermitted(const RedisCommand& command, const RespCommand& words) {
  const Rights* limits = call_.transaction.limits();
  if (limits == nullptr) return true;
  if (!CheckRedisCommand(*limits, choices_.database, command, words).ok()) return false;
  if ((command.flags & (kRedisControl | kRedisNoScript)) != 0 || command.KeysIn(words).empty()) return true;
  const Instant before = runtime_.clock.Now();
  const size_t savepoint = call_.transaction.Save();
  RespWriter ignored;
  const Status status = RunCommand(command, words, ignored);
  waited_ += runtime_.clock.Now() - before;
  if (!status.ok() && (!IsRedisAnswer(status) || call_.transaction.exhausted())) return status;
  call_.transaction.ReturnTo(savepoint);
  return !IsAccessDenied(status);
}

Status ScriptRun::CheckAccess(const RespCommand& words, RespWriter& answer) {
  const RedisCommand* command = call_.shared.commands.Find(ToLower(words.front()));
  if (command == nullptr) {
    answer.Error("ERR Invalid command passed to redis.acl_check_cmd()");
  } else if (!command->TakesWords(words.size())) {
    answer.Error("ERR Wrong number of args for redis.acl_check_cmd()");
  } else {
    ORRERY_ASSIGN_OR_RETURN(const bool permitted, IsPermitted(*command, words));
    answer.Integer(permitted ? 1 : 0);
  }
  return Status::Ok();
}

void ScriptRun::Log(int level, ByteView text) {
  constexpr size_t kLoggedBytesMax = 1024;
  if (logged_lines_ == kScriptLogLinesMax) return;
  ++logged_lines_;
  const LogLevel severity = level == 3 ? LogLevel::kWarn : level == 2 ? LogLevel::kInfo : LogLevel::kDebug;
  ORRERY_LOG(runtime_.log, severity, "redis", "script log: {}", Printable(text, kLoggedBytesMax));
}

uint32_t ScriptRun::DrawSeed() {
  return static_cast<uint32_t>(call_.shared.draws.NextU64());
}

}  // namespace orrery
