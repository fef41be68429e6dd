#include "workloads/redis/operations/restricted_operations.h"

#include "runtime/clock.h"
#include "runtime/runtime.h"

namespace orrery {
namespace {

constexpr uint64_t kRestrictedStepsMax = 6;

Bytes RestrictedPrefixOf(uint32_t client) {
  return "restricted/" + std::to_string(client) + "/";
}

}  // namespace

std::vector<RedisUser> RestrictedRedisOperations::UsersOf(uint32_t client) {
  return KeyspaceUsers("redis" + std::to_string(client), RestrictedPrefixOf(client),
                       KeyspaceClient::DatabaseOf(client));
}

Status RestrictedRedisOperations::Run(const WorkloadClient& client, const std::string& address, Random random,
                                      Deadline deadline) {
  const uint32_t index = client.index;
  KeyspaceClient& keyspace =
      clients_.try_emplace(index, RestrictedPrefixOf(index), index, UsersOf(index)).first->second;
  Clock& clock = client.runtime.clock;
  const Instant last_start = clock.Now() + (deadline.at() - clock.Now()) / 3;
  ORRERY_ASSIGN_OR_RETURN(RedisVisit visit, RedisVisit::Open(client.runtime, address, deadline));
  RedisLink link{.visit = std::move(visit)};
  Status status;
  for (uint64_t step = 0; status.ok() && step < kRestrictedStepsMax && (step == 0 || clock.Now() < last_start);
       ++step) {
    status = keyspace.Step({link, client.runtime.probes, deadline}, random.Split(step), false);
  }
  return keyspace.violation().empty() ? status : Status(StatusCode::kCorruption, keyspace.violation());
}

}  // namespace orrery
