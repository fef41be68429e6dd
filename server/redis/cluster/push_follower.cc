#include "server/redis/cluster/push_follower.h"

#include "api/methods.h"
#include "client/caller.h"
#include "runtime/address_book.h"
#include "runtime/base/probe.h"
#include "runtime/clock.h"
#include "runtime/fiber/domain.h"
#include "runtime/fiber/long_work.h"
#include "runtime/fiber/scheduler.h"
#include "runtime/network.h"
#include "runtime/runtime.h"
#include "server/redis/data/waits.h"

namespace orrery {
namespace {

constexpr Duration kWakeAllPause = milliseconds(100);
/// Between requests, so that a store with many pushes sends them in batches.
constexpr Duration kFollowPause = milliseconds(5);
constexpr Duration kPauseAfterFailure = milliseconds(250);
constexpr Duration kFollowTimeout = kRedisPushHeartbeat + seconds(1);

}  // namespace

void RedisPushFollower::Start() {
  for (const auto& [node, address] : runtime_.addresses.all()) {
    if (node == self_ || IsClientNode(node)) continue;
    Source& source = sources_[node];
    if (source.task.running()) continue;
    source.task = runtime_.domain.Spawn({"redis: follow pushes", node.value()},
                                        [this, store = node, &source] { Follow(store, source.seen); });
  }
}

/// A client is registered before it looks at its keys, so a push that it has not seen lies after `seen`.
void RedisPushFollower::Follow(NodeId store, RedisPushes& seen) {
  bool reachable = false;
  while (!waits_.empty() && runtime_.addresses.all().contains(store)) {
    const Result<Bytes> reply = Caller(runtime_, rpc_)
                                    .CallOnce(store, {RedisMethod::kPushes, seen.Encode()},
                                              Deadline::After(runtime_.clock.Now(), kFollowTimeout))
                                    .ToResult();
    if (reply.code() == StatusCode::kVersionMismatch) {
      WakeAll();
      continue;
    }
    const Result<RedisPushes> pushes = reply.ok() ? RedisPushes::Decode(*reply) : reply.status();
    const bool was_reachable = std::exchange(reachable, pushes.ok());
    if (!pushes.ok()) {
      if (was_reachable) WakeAll();  // It may have died between a commit and its reply.
      runtime_.scheduler.SleepFor(kPauseAfterFailure);
      continue;
    }
    seen = {.log = pushes->log, .position = pushes->position};
    for (const RedisDigest key : pushes->keys) {
      if (waits_.Wake(key)) ORRERY_PROBE(runtime_.probes, "redis.push.woken_from_elsewhere");
      YieldAfterWork();
    }
    if (pushes->missed) {
      ORRERY_PROBE(runtime_.probes, "redis.push.missed");
      WakeAll();
    }
    runtime_.scheduler.SleepFor(kFollowPause);
  }
}

void RedisPushFollower::WakeAll() {
  const Instant due = next_wake_all_;
  if (due > runtime_.clock.Now()) runtime_.scheduler.SleepUntil(due);
  if (next_wake_all_ != due) return;  // The fiber of another store has done it meanwhile.
  next_wake_all_ = runtime_.clock.Now() + kWakeAllPause;
  waits_.WakeAll();
}

}  // namespace orrery
