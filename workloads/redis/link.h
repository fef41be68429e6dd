#pragma once

#include <vector>

#include "api/protocol/resp/redis_visit.h"

namespace orrery {

/// A connection that a client keeps from one operation to the next, until it loses a reply.
struct RedisLink {
  RedisVisit visit;
  uint64_t id = 0;  ///< Unique within a workload.
  int protocol = 2;
  bool broken = false;  ///< Replies may be outstanding, so it cannot be used again.

  /// Sends a pipeline and returns a reply for each command, errors included. Suspends. kUnknownOutcome: a reply is
  /// missing. kCorruption: one is malformed.
  Result<std::vector<RedisAnswer>> Exchange(const RedisCommands& commands, Deadline deadline);
  /// Sends the commands between MULTI and EXEC, and returns the reply to EXEC, which may be nil or an error. Suspends.
  /// Errors as of Exchange, and those of RedisRefusalIn.
  Result<RedisAnswer> Execute(RedisCommands commands, Deadline deadline);
  /// The same, but EXEC must run. Returns a reply for each command. Suspends. Errors as of RedisVisit::Ask.
  Result<std::vector<RedisAnswer>> Transact(RedisCommands commands, Deadline deadline);
};

/// What a store needs to answer a Redis command.
enum class RedisNeed : uint8_t {
  kConnection,  ///< Only memory. This includes a command that is queued, or rejected before it runs.
  kUsers,       ///< Also the list of users and a turn to hash a password. The user `default` needs neither.
  kCluster,     ///< It reads or writes keys, or reaches other stores.
  kUpgrade,     ///< Also a cluster version that an unfinalized cluster may lack.
};

/// The refusals that docs/use/redis/README.md allows; see workloads/refusals.h. kTimeout for TRYAGAIN and OOM, and
/// kVersionMismatch: the command has had no effect. kUnknownOutcome for UNKNOWN. Any other error is a reply like all
/// others.
Status RedisRefusalIn(const RedisAnswer& reply, RedisNeed need = RedisNeed::kCluster);

/// Of a reply to TIME, in milliseconds since 1970. Errors as of RedisAnswer::Outcome.
Result<uint64_t> RedisTimeIn(const RedisAnswer& reply);
/// As RedisVisit::Ask, for a command that older clusters refuse: kVersionMismatch. Suspends.
Status AskUpgradedCluster(RedisVisit& visit, const RedisWords& words, Deadline deadline);

}  // namespace orrery
