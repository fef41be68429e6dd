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
  /// Errors as of Exchange, and those of ClusterErrorIn.
  Result<RedisAnswer> Execute(RedisCommands commands, Deadline deadline);
  /// The same, but EXEC must run. Returns a reply for each command. Suspends. Errors as of RedisVisit::Ask.
  Result<std::vector<RedisAnswer>> Transact(RedisCommands commands, Deadline deadline);
};

/// kTimeout for TRYAGAIN and kUnknownOutcome for UNKNOWN; any other error is a reply like all others.
Status ClusterErrorIn(const RedisAnswer& reply);
/// Of a reply to TIME, in milliseconds since 1970. Errors as of RedisAnswer::Outcome.
Result<uint64_t> RedisTimeIn(const RedisAnswer& reply);
/// As RedisVisit::Ask, for a command that older clusters refuse: kVersionMismatch. Suspends.
Status AskUpgradedCluster(RedisVisit& visit, const RedisWords& words, Deadline deadline);

}  // namespace orrery
