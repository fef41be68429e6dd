#include "server/redis/commands/cluster_scopes.h"

#include <algorithm>
#include <string>
#include <string_view>
#include <utility>

#include "server/redis/cluster/roster.h"
#include "server/redis/commands/shared.h"

namespace orrery {
namespace {

/// Each list is of names between spaces. A test fails for a command without a key that is in none of them.
constexpr std::pair<RedisScope, std::string_view> kRedisScopeTable[] = {
    {RedisScope::kSlots, " dbsize flushall flushdb keys randomkey scan "},
    {RedisScope::kConnections,
     " asking auth client discard exec hello info latency monitor multi psubscribe pubsub punsubscribe quit readonly"
     " readwrite reset select slowlog ssubscribe subscribe sunsubscribe unsubscribe unwatch "},
    {RedisScope::kRepeated, " acl bgsave config function script "},
    {RedisScope::kCluster, " cluster command echo lastsave ping publish role sentinel spublish time wait "},
};

}  // namespace

std::optional<RedisScope> RedisScopeOf(const RedisCommand& command) {
  if (command.TakesKeys()) return std::nullopt;
  const std::string word = " " + std::string(command.name) + " ";
  for (const auto& [scope, names] : kRedisScopeTable) {
    if (names.find(word) != std::string_view::npos) return scope;
  }
  return std::nullopt;
}

Result<RedisSlots> RedisSlotsCoveredBy(const RedisCall& call) {
  RedisRoster* const roster = call.shared.roster;
  if (call.scope != RedisScope::kSlots || roster == nullptr || !call.shared.spreads_slots) return RedisSlots();
  // The client may have just learned of a change from another store.
  const std::vector<RedisStore> stores = roster->Survey();
  if (!std::ranges::find(stores, roster->self().value(), &RedisStore::id)->up) {
    return RedisError("CLUSTERDOWN The cluster is down");
  }
  return call.shared.slots;
}

}  // namespace orrery
