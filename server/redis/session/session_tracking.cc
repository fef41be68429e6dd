// Which keys a session's client may cache.

#include "server/redis/commands/arguments.h"
#include "server/redis/session/change_follower.h"
#include "server/redis/session/service.h"
#include "server/redis/session/session.h"

namespace orrery {

bool RedisCommandSession::IsTracked(const RedisCommand& command) {
  RedisTrackingMode* const mode = service_.shared().tracking.ModeOf(number_);
  if (mode == nullptr) return false;
  const bool is_in_transaction =
      queued_ ? command.name != "exec" && command.name != "discard" : command.name == "multi";
  const bool has_chosen = mode->has_chosen;
  if (command.name != "client" && !is_in_transaction) mode->has_chosen = false;
  return has_chosen == (mode->reads == RedisTrackingMode::Reads::kOptIn);
}

void RedisCommandSession::Track(std::span<const Order> orders, const RespWriter& reply) {
  RedisTracking& tracking = service_.shared().tracking;
  const RedisTrackingMode* const mode = tracking.ModeOf(number_);
  if (mode == nullptr) return;
  peer_->protocol = reply.protocol();
  uint32_t database = choices_.database;
  std::vector<Bytes> read;
  const TrashOnExit free_read(trash_, read);
  for (const Order& order : orders) {
    YieldAfterWork();
    const uint32_t flags = order.command->flags;
    if (order.command->name == "select") {
      const int64_t chosen = ParseInteger(order.words[1]).value_or(-1);
      if (chosen >= 0 && chosen < kRedisDatabases) database = static_cast<uint32_t>(chosen);
    }
    const bool writes = (flags & kRedisWrites) != 0;
    const bool reads = (flags & kRedisScript) != 0 || !writes;
    for (const size_t key : order.command->KeysIn(order.words)) {
      Bytes place = RedisPlace(database, order.words[key]);
      if (writes && !mode->skips_own_writes) tracking.OnOwnWrite(number_, place);
      if (reads && order.is_tracked) PushInSlices(read, std::move(place));
    }
  }
  service_.changes().Track(number_, read);
}

}  // namespace orrery
