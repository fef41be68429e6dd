#pragma once

#include <memory>
#include <vector>

#include "server/redis/commands/command.h"
#include "server/redis/lua/scripts.h"

namespace orrery {

/// The name in the first line of a library, "#!lua name=...". Redis errors. May yield.
Result<Bytes> LibraryNameIn(ByteView code);

/// Compiles or runs one script for a command, within its transaction, rights and limits.
class ScriptRun final : private lua::Host {
 public:
  /// `call` outlives it. Requires: it is a RedisService's.
  explicit ScriptRun(RedisCall& call);

  /// Redis errors for syntax and limits; kTimeout. Suspends.
  Result<std::shared_ptr<const RedisScript>> Compile(const Bytes& sha, ByteView text);
  /// The same for the code of a library.
  Result<std::shared_ptr<const RedisScript>> CompileLibrary(const Bytes& key, ByteView code);
  /// Of a compiled library. Errors likewise.
  Result<std::vector<lua::Function>> ListFunctions(const RedisScript& library);
  /// Writes the script's reply. As in Redis, an error that the script raises is a reply, and its writes stay. Errors,
  /// after which they must not: Redis errors for limits, and those of the transaction. Suspends.
  /// `function`: of a library; empty for a script.
  Status Run(const RedisScript& script, ByteView function, size_t key_count, bool read_only);

 private:
  Status Spend(uint64_t instructions, size_t work) override;
  Status AdmitLargeMemory(size_t bytes) override;
  Status Call(const RespCommand& words, RespWriter& answer) override;
  Status CheckAccess(const RespCommand& words, RespWriter& answer) override;
  void Log(int level, ByteView text) override;
  uint32_t DrawSeed() override;

  Result<lua::Interpreter*> TakeInterpreter();
  /// A Redis error unless the script may call this.
  Result<const RedisCommand*> Admit(const RespCommand& words) const;
  Result<bool> IsPermitted(const RedisCommand& command, const RespCommand& words);
  Status RunCommand(const RedisCommand& command, const RespCommand& words, RespWriter& answer);
  Status Publish(RedisMessage message, RespWriter& answer);
  void ShowToMonitors(const RedisCommand& command, const RespCommand& words);
  bool shares_transaction() const { return call_.needs_own_transaction != nullptr; }
  /// Ends the attempt, so that the script does not hold up those who share its transaction.
  Status RunAlone();

  RedisCall& call_;
  Runtime& runtime_;
  RedisScripts::Loan loan_;
  RedisChoices choices_;  ///< A script's SELECT is its own.
  MemoryAccount::Charge memory_;
  size_t savepoint_ = 0;  ///< Of the script as a whole.
  bool read_only_ = false;
  Instant began_;
  Duration waited_ = {};  ///< For commands and memory.
  uint64_t instructions_ = 0;
  size_t work_ = 0;
  size_t published_bytes_ = 0;
  size_t monitored_bytes_ = 0;
  int logged_lines_ = 0;
};

}  // namespace orrery
