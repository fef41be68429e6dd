#pragma once

#include <string>
#include <vector>

#include "runtime/base/random.h"
#include "workloads/redis/keyspace_invariant.h"
#include "workloads/redis/link.h"

namespace orrery {

class CommandGrammar;
class Probes;

/// Sends drawn commands about one client's private keys and checks them with a KeyspaceInvariant. A cursor iteration
/// must also return every element that was present at each of its pages. When a write with an unknown outcome may still
/// arrive, the client moves on to fresh keys.
class KeyspaceClient {
 public:
  /// What one call works with.
  struct Context {
    RedisLink& link;  ///< Has selected database().
    Probes& probes;
    Deadline deadline;
  };

  /// Nobody else writes keys that start with `prefix`.
  KeyspaceClient(Bytes prefix, uint32_t client);

  /// Sends single commands, a pipeline, a transaction, a script or a cursor iteration. `may_flush`: it may empty
  /// CommandGrammar::kScratchDatabase. Suspends. Errors as of RedisVisit::Ask; a wrong reply is a violation() instead.
  Status Step(const Context& context, Random random, bool may_flush);
  /// Reads and checks all keys. Suspends. Errors as of Step().
  Status TakeInventory(const Context& context);

  uint32_t database() const { return database_; }
  /// The first violation; empty if there is none.
  const std::string& violation() const { return violation_.empty() ? invariant_.violation() : violation_; }

 private:
  Bytes Prefix() const;
  Bytes StampKey() const { return Prefix() + "stamp"; }
  /// Reads the type and expiry of every key, and its content as of `types`, which may be empty.
  RedisCommands InventoryCommands(const std::vector<Bytes>& types, std::vector<size_t>& type_indexes) const;
  /// Runs the commands atomically: by a script if `script` is not null, which draws how. Returns the last reply.
  Result<RedisAnswer> SendTransaction(const Context& context, RedisCommands commands, Random* script = nullptr);
  Result<std::vector<RedisAnswer>> RunScript(const Context& context, const RedisCommands& commands, Random& random);
  Status SendPipeline(const Context& context, const RedisCommands& commands);
  void MoveToFreshKeys();
  Status SendSingle(const Context& context, const RedisWords& words);
  Status Iterate(const Context& context, CommandGrammar& grammar);

  Bytes prefix_;
  uint32_t database_;
  uint64_t generation_ = 0;  ///< Part of the keys' names.
  bool populated_ = false;
  KeyspaceInvariant invariant_;
  std::string violation_;
};

}  // namespace orrery
