#pragma once

#include <string>

#include "workloads/redis/caching_client.h"
#include "workloads/redis/operations/command_operations.h"

namespace orrery {

/// The operation of RedisWorkload for client-side caching and keyspace notifications. One connection caches a counter
/// and subscribes to it, while another, at any store, increments it and may let it expire. A stale value is
/// invalidated before its change is announced, and within the bound. Events come once, in order, and only of commands
/// that have changed the key. Other operations run a CachingClient. Functions with an Access suspend, and fail as
/// RedisVisit::Ask.
class CacheOperations {
 public:
  using Access = CommandOperations::Access;
  static constexpr OperationKind kKind = OperationKind::kRemember;

  explicit CacheOperations(const Bytes& prefix) : prefix_(prefix + "cached/") {}

  /// `detail` is the seed. kVersionMismatch: the cluster is not upgraded.
  Status Run(const Access& access, const Operation& operation);
  /// kTimeout: something is not invalidated or announced yet.
  Status Finish(const Access& access, uint64_t attempt);
  LawReport Judge() const;

 private:
  class Trial;

  Bytes prefix_;
  bool announces_ = false;  ///< Some client has tried to turn notifications on.
  int heard_ = 0;           ///< Trials that have received all their events.
  std::string violation_;
  CachingClient::Violations drawn_;
};

}  // namespace orrery
