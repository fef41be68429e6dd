#pragma once

#include <map>
#include <string>

#include "workloads/redis/keyspace_client.h"
#include "workloads/workload.h"

namespace orrery {

/// Sends generated Redis commands to a cluster with access control. Each client has a KeyspaceClient that switches
/// between users.
class RestrictedRedisOperations {
 public:
  /// The users that the cluster must have for the client with this index. Does not suspend.
  static std::vector<RedisUser> UsersOf(uint32_t client);

  /// A few steps over a new connection to `address`. Suspends. kCorruption: a violation. Other errors as of
  /// RedisVisit::Ask.
  Status Run(const WorkloadClient& client, const std::string& address, Random random, Deadline deadline);

 private:
  std::map<uint32_t, KeyspaceClient> clients_;
};

}  // namespace orrery
