// What the Redis connections of a store share, and what it keeps for other stores.

#include "api/protocol/resp/redis_door.h"
#include "faults/state/component_checks.h"
#include "server/node/store_protocols.h"
#include "server/node/store_services.h"
#include "server/redis/cluster/forward_server.h"

namespace orrery::faults {
namespace {

void CheckConnectionLoad(const Inspection& at, const RedisDoor& door) {
  size_t input_bytes = 0;
  size_t reply_bytes = 0;
  size_t admitted_bytes = 0;
  for (const auto& [number, connection] : door.serving_) {
    input_bytes += connection->charged_input_bytes_ + connection->ahead_.bytes();
    reply_bytes += connection->charged_reply_bytes_;
    admitted_bytes += connection->admitted_bytes_;
  }
  at.rules.HeldExactly("redis-input-bytes", door.load_.input_bytes, input_bytes);
  at.rules.HeldExactly("redis-reply-bytes", door.load_.reply_bytes, reply_bytes);
  at.rules.HeldExactly("redis-admitted-bytes", door.load_.admitted_bytes, admitted_bytes);
}

void CheckSessions(const Inspection& at, const RedisService& service, size_t connections, size_t forwarded) {
  const RedisShared& shared = service.shared_;
  size_t blocking = 0;
  for (const auto& [number, peer] : shared.peers) blocking += peer.waiter != nullptr ? 1 : 0;
  at.rules.Held("redis-sessions", shared.counts.connected + shared.peers.size(), connections);
  at.rules.Held("redis-waiters", shared.waits.waiters_.size() + shared.counts.blocked, blocking);
  for (const auto& [lane, batches] : service.batches_) {
    at.rules.Held("redis-batch-keys", batches.busy_.size(), batches.running_.size());
    at.rules.Held("redis-batch-jobs", batches.waiting_.size() + batches.running_.size(), connections + forwarded);
  }
}

}  // namespace

void CheckRedis(const Inspection& at) {
  at.rules.About(at.store);
  const std::optional<RedisService>& service = at.layers.protocols.redis_;
  if (!service || service->door_ == nullptr) return;
  CheckConnectionLoad(at, *service->door_);
  const size_t forwarded = service->forward_server_->fibers_.count();
  at.rules.HeldExactly("redis-forwarded", at.layers.services.redis_coordination()->forwarded, forwarded);
  CheckSessions(at, *service, service->door_->connections(), forwarded);
}

}  // namespace orrery::faults
