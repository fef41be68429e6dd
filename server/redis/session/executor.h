#pragma once

#include <optional>
#include <span>
#include <vector>

#include "server/redis/session/work.h"

namespace orrery {

class RedisService;

/// The party that waits for the outcome of a RedisWork: a connection, or another store.
class RedisRequester {
 public:
  virtual ~RedisRequester() = default;

  /// Called before work that needs a timestamp runs. Nothing: it is to run here. Suspends.
  virtual std::optional<RedisOutcome> RunElsewhere(const RedisWork& work, const RedisHome& home, RespWriter& reply) = 0;
  /// Whether the reply may be kept as it is now. Does not suspend.
  virtual bool ReplyFits(const RedisWork& work) = 0;
  /// False: it will not let the work commit. Does not suspend.
  virtual bool IsWanted() const { return true; }
  /// Called when the commands of an attempt have run. `has_effect`: they have written or want to publish. Any verdict
  /// but kEnded undoes them. `outcome` outlives the commit. Suspends.
  virtual RedisOutcome::Verdict BeforeCommit(RedisTransaction& /*transaction*/, const RedisOutcome& /*outcome*/,
                                             bool /*has_effect*/) {
    return RedisOutcome::Verdict::kEnded;
  }
};

/// Runs one transaction: without a timestamp, at the leader of its keys, or here. Appends one answer for each command
/// to `reply`, and publishes their messages. Suspends.
RedisOutcome ExecuteRedisWork(RedisService& service, const RedisWork& work, RedisRequester& requester,
                              RespWriter& reply);

/// Of the keys that the commands declare, without regard to SELECT among them. May yield.
std::vector<Bytes> RedisPlacesOf(std::span<const RedisOrder> orders, uint32_t database);

}  // namespace orrery
