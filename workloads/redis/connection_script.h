#pragma once

#include <string>
#include <vector>

#include "api/protocol/resp/redis_visit.h"
#include "runtime/base/random.h"
#include "workloads/redis/link.h"

namespace orrery {

/// A command with a reply that is known in advance.
struct ScriptedCommand {
  RedisWords words;
  std::string reply;  ///< As of RedisAnswer::ToString; a final `*` stands for any rest. Empty: there is none.
  RedisNeed need = RedisNeed::kConnection;

  bool Accepts(const RedisAnswer& answer) const;
};

/// The commands of one connection from its first byte to QUIT: authentication, its own settings, discarded
/// transactions and subscriptions. None of its writes may execute. `name` is used as a key and as a channel, by nobody
/// else. `password` is the server's; empty if it has none. Does not suspend.
std::vector<ScriptedCommand> DrawConnectionScript(const Bytes& name, const Bytes& password, Random& random);

}  // namespace orrery
