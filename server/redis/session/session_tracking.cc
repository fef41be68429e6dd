// Which keys a session's client may cache.

#include "runtime/base/probe.h"
#include "runtime/runtime.h"
#include "server/redis/session/change_follower.h"
#include "server/redis/session/service.h"
#include "server/redis/session/session.h"

namespace orrery {

void RedisCommandSession::EndCachingChoice() {
  if (RedisTrackingMode* const mode = shared_.tracking.ModeOf(number_)) mode->has_chosen = false;
}

bool RedisCommandSession::IsTracked(const RedisCommand& command) {
  const RedisTrackingMode* const mode = shared_.tracking.ModeOf(number_);
  if (mode == nullptr) return false;
  const bool is_in_transaction =
      queued_ ? command.name != "exec" && command.name != "discard" : command.name == "multi";
  const bool has_chosen = mode->has_chosen;
  if (command.name != "client" && !is_in_transaction) EndCachingChoice();
  return has_chosen == (mode->reads == RedisTrackingMode::Reads::kOptIn);
}

/// A script may read other keys than it declares, so its keys are left to TrackUsed.
std::vector<Bytes> RedisCommandSession::TrackDeclared(const RedisWork& work) {
  std::vector<Bytes> places;
  for (const Order& order : work.orders) {
    YieldAfterWork();
    if (!order.IsCachedRead() || (order.command->flags & kRedisScript) != 0) continue;
    for (Bytes& place : RedisPlacesOf({&order, 1}, work.choices.database)) PushInSlices(places, std::move(place));
  }
  service_.changes().Track(number_, places);
  return places;
}

void RedisCommandSession::TrackUsed(RedisKeyUse& keys, std::span<const Bytes> declared) {
  const RedisTrackingMode* const mode = shared_.tracking.ModeOf(number_);
  if (mode == nullptr || mode->broadcasts) ClearInSlices(keys.read);
  for (const Bytes& place : declared) {
    keys.read.erase(place);
    YieldAfterWork(WorkOfBytes(place.size()));
  }
  if (!keys.read.empty()) {
    ORRERY_PROBE(service_.runtime().probes, "redis.tracking.undeclared_read");
    std::vector<Bytes> stale;
    const TrashOnExit free_stale(trash_, stale);
    for (const auto& [place, changed] : keys.read) PushInSlices(stale, place);
    service_.changes().Track(number_, stale);
    // Nobody announces a change between the read and the registration. If this fails, all keys count as changed.
    const auto compare = [&](RedisTransaction& transaction) -> Status {
      ORRERY_ASSIGN_OR_RETURN(std::vector<Bytes> changed, transaction.FindChanged(keys.read));
      stale.swap(changed);
      ClearInSlices(changed);
      return Status::Ok();
    };
    service_.Read(compare).IgnoreError();
    for (const Bytes& place : stale) shared_.tracking.Invalidate(place);
  }
  for (const Bytes& place : keys.written) shared_.tracking.OnOwnWrite(number_, place);
  keys.Clear();
}

}  // namespace orrery
