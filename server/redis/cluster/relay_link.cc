#include "server/redis/cluster/relay_link.h"

#include <algorithm>
#include <utility>

#include "api/methods.h"
#include "runtime/base/probe.h"
#include "runtime/base/tunable_duration.h"
#include "runtime/clock.h"
#include "runtime/fiber/domain.h"
#include "runtime/fiber/long_work.h"
#include "runtime/fiber/retry.h"
#include "runtime/runtime.h"

namespace orrery {
namespace {

constexpr Duration kRepeatPauseMin = milliseconds(2);
constexpr Duration kRepeatPauseMax = milliseconds(100);
/// A store that has refused a format may be upgraded at any time.
constexpr TunableDuration kRefusalLifetime("timeout.redis.refused_format", seconds(1), milliseconds(10));

/// Else a refusal says nothing about its format.
bool IsInAllReleases(const RedisRelayMessage& message) {
  return message.message->topic != RedisTopic::kShardChannel;
}

PendingCall CallStore(Runtime& runtime, RpcClient& rpc, NodeId store, const RedisRelayMessage& message,
                      Deadline deadline) {
  const Bytes request = message.Encode();
  CountWork(WorkOfBytes(request.size()));
  return Caller(runtime, rpc).Start(store, {RedisMethod::kTell, request}, deadline);
}

}  // namespace

Future<uint64_t> RedisRelayLink::Send(RedisRelayMessage message, Deadline first, Deadline end, Retry retry) {
  if (unconfirmed_.empty() && runtime_.clock.Now() - refused_at_ > kRefusalLifetime.Get()) {
    format_ = RedisRelayFormat::kChained;
  }
  PendingCall call = CallFirst(message, first);
  unconfirmed_.push_back({.message = std::move(message), .call = std::move(call), .end = end, .retry = retry});
  if (!confirmer_.running()) confirmer_ = runtime_.domain.Spawn("redis: confirm", [this] { ConfirmAll(); });
  return unconfirmed_.back().receivers.GetFuture();
}

void RedisRelayLink::SendOnce(RedisRelayMessage message, Deadline deadline) {
  if (watched_call_.valid() && watched_call_.ready()) {
    FallBack(watched_format_, std::exchange(watched_call_, {}).Get().status);
  }
  PendingCall call = CallFirst(message, deadline);
  if (watched_call_.valid() || !IsInAllReleases(message)) return;
  watched_call_ = std::move(call);
  watched_format_ = message.format;
}

bool RedisRelayLink::FallBack(RedisRelayFormat sent, const Status& reply) {
  if (reply.code() != StatusCode::kCorruption || sent == RedisRelayFormat::kUnnumbered) return false;
  format_ = sent == RedisRelayFormat::kChained ? RedisRelayFormat::kNumbered : RedisRelayFormat::kUnnumbered;
  refused_at_ = runtime_.clock.Now();
  return true;
}

PendingCall RedisRelayLink::CallFirst(RedisRelayMessage& message, Deadline deadline) {
  message.after = unconfirmed_.empty() ? 0 : unconfirmed_.back().message.sequence;
  message.format = format_;
  return CallStore(runtime_, rpc_, store_, message, deadline);
}

void RedisRelayLink::CallAgain(Unconfirmed& unconfirmed, uint64_t after) {
  ORRERY_PROBE(runtime_.probes, "redis.message_repeated");
  unconfirmed.message.after = after;
  unconfirmed.message.format = format_;
  unconfirmed.call = CallStore(runtime_, rpc_, store_, unconfirmed.message, unconfirmed.end);
}

/// Those before `index` are confirmed.
void RedisRelayLink::RepeatFrom(size_t index) {
  const size_t count = unconfirmed_.size();  // Publishers may append meanwhile.
  for (uint64_t after = 0; index < count; ++index) {
    Unconfirmed& next = unconfirmed_[index];
    CallAgain(next, after);
    if (!next.end.PassedAt(runtime_.clock.Now())) after = next.message.sequence;
    YieldAfterWork();
  }
}

Result<uint64_t> RedisRelayLink::ConfirmOldest() {
  Unconfirmed& oldest = unconfirmed_.front();
  uint64_t receivers = 0;
  bool was_repeated = false;
  ORRERY_RETURN_IF_ERROR(orrery::Retry(runtime_, {kRepeatPauseMin, kRepeatPauseMax}, oldest.end, [&]() -> NextTry {
    if (was_repeated) CallAgain(oldest, 0);
    RpcReply reply = oldest.call.Get();
    while (!reply.ok() && IsInAllReleases(oldest.message) && FallBack(oldest.message.format, reply.status)) {
      RepeatFrom(0);
      reply = oldest.call.Get();
    }
    if (reply.ok()) {
      // The store has refused the later ones while this one was missing.
      if (was_repeated && oldest.message.format == RedisRelayFormat::kChained) RepeatFrom(1);
      receivers = Decoder(reply.payload).Varint();
      return Status::Ok();
    }
    const StatusCode code = reply.status.code();
    const bool may_succeed = code != StatusCode::kCorruption && code != StatusCode::kTooLarge;
    was_repeated = code == StatusCode::kBusy || (oldest.retry == Retry::kAlways && may_succeed);
    return was_repeated ? NextTry::Later(reply.status) : reply.status;
  }));
  return receivers;
}

void RedisRelayLink::ConfirmAll() {
  while (!unconfirmed_.empty()) {
    Result<uint64_t> receivers = ConfirmOldest();
    unconfirmed_.front().receivers.Set(std::move(receivers));
    unconfirmed_.pop_front();
    YieldAfterWork();
  }
}

}  // namespace orrery
