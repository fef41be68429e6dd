#pragma once

#include <cstdint>
#include <deque>

#include "client/caller.h"
#include "runtime/base/ids.h"
#include "runtime/fiber/future.h"
#include "runtime/fiber/task.h"
#include "server/redis/cluster/relay_message.h"

namespace orrery {

struct Runtime;

/// Sends published messages to one other store in order. The constructor's references must outlive it.
///
/// Each message names the latest earlier one that may still be resent, and the store refuses it until that one has
/// arrived. One fiber takes the replies in order and resends what is missing, so no publisher depends on another's
/// fiber.
class RedisRelayLink {
 public:
  /// After which failures a message is repeated.
  enum class Retry : uint8_t { kIfBusy, kAlways };

  RedisRelayLink(Runtime& runtime, RpcClient& rpc, NodeId store) : runtime_(runtime), rpc_(rpc), store_(store) {}

  /// Sends it, and repeats it until `end`. `first`: the deadline of the first attempt. The future gets the number of
  /// receivers or the last error, but only after those of all earlier messages. Does not suspend.
  /// Requires: the sequence is higher than in all earlier calls, also of SendOnce.
  Future<uint64_t> Send(RedisRelayMessage message, Deadline first, Deadline end, Retry retry);
  /// Never repeats it, and later messages do not wait for it. Does not suspend.
  void SendOnce(RedisRelayMessage message, Deadline deadline);

 private:
  struct Unconfirmed {
    RedisRelayMessage message;  ///< As it was sent last.
    PendingCall call;
    Deadline end;
    Retry retry;
    Promise<uint64_t> receivers = {};
  };

  // None of these suspends.
  /// Chooses the format before `sent` if the reply refuses that. False: it does not, or there is none.
  bool FallBack(RedisRelayFormat sent, const Status& reply);
  PendingCall CallFirst(RedisRelayMessage& message, Deadline deadline);
  void CallAgain(Unconfirmed& unconfirmed, uint64_t after);
  /// These suspend.
  void RepeatFrom(size_t index);
  Result<uint64_t> ConfirmOldest();
  void ConfirmAll();

  Runtime& runtime_;
  RpcClient& rpc_;
  NodeId store_;
  std::deque<Unconfirmed> unconfirmed_;
  RedisRelayFormat format_ = RedisRelayFormat::kChained;  ///< The newest that the store has not refused lately.
  Instant refused_at_ = {};
  /// One call of SendOnce at a time is watched for a refusal of its format.
  PendingCall watched_call_;
  RedisRelayFormat watched_format_ = format_;
  Task confirmer_;
};

}  // namespace orrery
