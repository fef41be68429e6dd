#pragma once

#include <optional>
#include <string>
#include <vector>

#include "runtime/base/random.h"
#include "workloads/redis/invariants/keyspace_invariant.h"
#include "workloads/redis/link.h"
#include "workloads/redis/redis_user.h"
#include "workloads/redis/watch_model.h"

namespace orrery {

class CommandGrammar;
class Probes;

/// Sends drawn commands about one client's private keys and checks them with a KeyspaceInvariant. The commands,
/// their wrapper, the watched keys and the user are drawn independently, so that all combinations occur. A cursor
/// iteration must also return every element that was present at each of its pages. When a write with an unknown outcome
/// may still arrive, the client moves on to fresh keys.
class KeyspaceClient {
 public:
  /// The connection, probes and deadline that one call uses.
  struct Context {
    RedisLink& link;  ///< Has selected database(), unless the client has users.
    Probes& probes;
    Deadline deadline;
  };

  /// Nobody else writes keys that start with `prefix`. `users` are empty, or the KeyspaceUsers of the keys.
  KeyspaceClient(Bytes prefix, uint32_t client, std::vector<RedisUser> users = {});

  static uint32_t DatabaseOf(uint32_t client);

  /// Sends a sequence of commands, perhaps after WATCH and other sequences, or a cursor iteration. `may_flush`: it may
  /// empty CommandGrammar::kScratchDatabase. Suspends. Errors as of RedisVisit::Ask; a wrong reply is a violation()
  /// instead.
  Status Step(const Context& context, Random random, bool may_flush);
  /// Reads and checks all keys. Suspends. Errors as of Step().
  Status TakeInventory(const Context& context);

  uint32_t database() const { return database_; }
  /// The first violation; empty if there is none.
  const std::string& violation() const { return violation_.empty() ? invariant_.violation() : violation_; }

 private:
  enum class Wrapper : uint8_t { kNone, kPipeline, kScript, kMulti, kScriptInMulti };

  Bytes Suffix() const { return "/" + std::to_string(generation_); }
  Bytes StampKey() const;
  /// Reads the type and expiry of every key, and its content as of `types`, which may be empty.
  RedisCommands InventoryCommands(const std::vector<Bytes>& types, std::vector<size_t>& type_indexes) const;
  RedisRequest RequestOf(const Context& context, RedisCommands commands) const;
  void Focus(CommandGrammar& grammar);
  void MoveToFreshKeys();
  void Report(const std::string& violation);

  // All of these suspend.
  /// Logs in as the user at that index, if there are users, and ends a watch that an earlier call has left.
  Status Prepare(const Context& context, size_t user);
  Status SendSequence(const Context& context, CommandGrammar& grammar, Wrapper wrapper, Random& random);
  /// Watches keys a few times, with other commands in between, and then sends a transaction.
  Status WatchAndTransact(const Context& context, CommandGrammar& grammar, Random& random);
  Status Watch(const Context& context, const RedisWords& keys);
  /// Runs the commands atomically, and returns the last reply; nil if they were aborted or denied.
  Result<RedisAnswer> SendTransaction(const Context& context, RedisCommands commands, Wrapper wrapper, Random& random);
  Result<RedisAnswer> RunScript(const Context& context, const RedisCommands& commands, bool within_multi,
                                Random& random);
  /// A single command, or several at once.
  Status SendPipeline(const Context& context, const RedisCommands& commands);
  Status Iterate(const Context& context, CommandGrammar& grammar, Random& random);

  Bytes prefix_;
  uint32_t database_;
  std::vector<RedisUser> users_;
  size_t user_ = 0;          ///< Of the current step, among `users_`.
  uint64_t generation_ = 0;  ///< Part of the keys' names.
  bool populated_ = false;
  size_t focus_ = 0;  ///< The key that most commands are about, among CommandGrammar::Keys.
  KeyspaceInvariant invariant_;
  std::optional<WatchModel> watch_;  ///< Set while the connection may watch keys.
  std::string violation_;
};

}  // namespace orrery
