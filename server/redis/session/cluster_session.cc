#include <fmt/core.h>

#include "server/redis/cluster/roster.h"
#include "server/redis/session/session.h"

// How a cluster client learns that the slots have changed. Until it does, its scans and subscriptions may miss keys.

namespace orrery {

Bytes RedisCommandSession::RedirectionOf(const RedisCommand& command, const RespCommand& words) const {
  if (!choices_.is_cluster_client || shared_.slots.is_whole()) return {};
  // Any store can serve any key, so the first key of a command or of a transaction decides.
  if (queued_ && !queued_->orders.empty()) return {};
  const std::vector<size_t> keys = command.KeysIn(words);
  if (keys.empty()) return {};
  const uint32_t slot = RedisSlotOf(words[keys.front()]);
  const RedisStore* const store = shared_.roster->RedirectionOf(slot);
  return store == nullptr ? Bytes() : fmt::format("MOVED {} {}:{}", slot, store->cluster_host, store->cluster_port);
}

void RedisCommandSession::NoteSubscribedSlots() {
  // The client may have just learned of a change from another store.
  if (choices_.is_cluster_client && shared_.spreads_slots && shared_.roster != nullptr) shared_.roster->Survey();
  subscribed_slots_ = shared_.slots;
}

bool RedisCommandSession::TakesEventOf(uint32_t slot) {
  if (!choices_.is_cluster_client) return true;
  if (subscribed_slots_ == shared_.slots) return subscribed_slots_.Has(slot);
  client_->End();
  return false;
}

}  // namespace orrery
