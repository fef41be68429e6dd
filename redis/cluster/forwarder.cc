#include "redis/cluster/forwarder.h"

#include "api/methods.h"
#include "runtime/base/probe.h"
#include "runtime/clock.h"
#include "runtime/fiber/scheduler.h"
#include "runtime/fiber/stage_times.h"
#include "runtime/rpc/rpc_client.h"
#include "runtime/runtime.h"

namespace orrery {
namespace {

using ForwardVerdict = RedisForwardReply::Verdict;

/// Two clocks drift apart, so the other store's time is asked for again after this.
constexpr Duration kPeerTimeKept = seconds(10);
constexpr Duration kPeerAvoided = seconds(1);
constexpr Duration kForwardRetryPause = milliseconds(20);

Status NotRunThere() {
  return {StatusCode::kNotLeader, {}};
}

Status ResultLost(StoreId store) {
  return {StatusCode::kUnknownOutcome, "store " + ToString(store) + ", which leads the key, did not answer"};
}

/// For the first sending of a request: whether neither it nor a copy can run.
bool IsRefusedForGood(const RpcReply& reply) {
  const StatusCode code = reply.status.code();
  if (!reply.answered) return code != StatusCode::kUnknownOutcome;
  return code == StatusCode::kVersionMismatch || code == StatusCode::kUnavailable;  // Another boot, or it is stopping.
}

}  // namespace

RedisForwarder::RedisForwarder(Runtime& runtime, RpcClient& rpc)
    : runtime_(runtime), rpc_(rpc), sender_(runtime.random.Split("redis forwarder").NextU64() | 1) {}

bool RedisForwarder::MayTry(StoreId store, bool writes) const {
  const auto peer = peers_.find(store);
  return peer == peers_.end() || (writes && peer->second.takes_writes) ||
         peer->second.avoided_until <= runtime_.clock.Now();
}

Result<RedisForwardReply> RedisForwarder::NoteReply(Peer& peer, const Status& status, ByteView payload, bool writes) {
  Result<RedisForwardReply> reply = status.ok() ? RedisForwardReply::Decode(payload) : status;
  peer.time = reply.ok() ? reply->now : RedisProcessTime();
  if (reply.ok()) peer.heard_at = runtime_.clock.Now();
  peer.takes_writes = reply.ok() || (!writes && peer.takes_writes);
  peer.avoided_until = reply.ok() ? Instant::Min() : runtime_.clock.Now() + kPeerAvoided;
  return reply;
}

Result<Bytes> RedisForwarder::Run(StoreId store, ByteView work, bool writes) {
  const ScopedStage stage("forward");
  if (!writes) return Read(store, work);
  if (free_slots_.empty()) free_slots_.push_back(slots_++);
  const RedisForwardRequest request{.sender = sender_, .slot = free_slots_.back(), .work = work};
  free_slots_.pop_back();
  Result<Bytes> result = Write(store, request);
  if (result.code() == StatusCode::kWrongTarget) result = Write(store, request);
  free_slots_.push_back(request.slot);
  return result.code() == StatusCode::kWrongTarget ? NotRunThere() : std::move(result);
}

Result<Bytes> RedisForwarder::Read(StoreId store, ByteView work) {
  const RpcReply answer =
      rpc_.CallForReply(Endpoint{NodeIdOf(store)}, RedisMethod::kForward, RedisForwardRequest{.work = work}.Encode(),
                        Deadline::After(runtime_.clock.Now(), kRedisForwardPoll));
  const Result<RedisForwardReply> reply = NoteReply(peers_[store], answer.status, answer.payload, /*writes=*/false);
  if (!reply.ok() || reply->verdict != ForwardVerdict::kDone) return NotRunThere();
  return Bytes(reply->result);
}

Result<Bytes> RedisForwarder::Write(StoreId store, RedisForwardRequest request) {
  Peer& peer = peers_[store];
  const Instant sent_at = runtime_.clock.Now();
  request.sequence = ++sequence_;
  // Without a time it cannot run, and only asks for one.
  if (peer.time.boot != 0 && sent_at - peer.heard_at < kPeerTimeKept) {
    request.sent = {.boot = peer.time.boot, .uptime = peer.time.uptime + (sent_at - peer.heard_at)};
  }
  const Bytes bytes = request.Encode();
  Instant heard_at = sent_at;
  for (bool is_first = true;; is_first = false) {
    const Deadline deadline = Deadline::After(runtime_.clock.Now(), kRedisForwardPoll);
    const RpcReply answer = rpc_.CallForReply(Endpoint{NodeIdOf(store)}, RedisMethod::kForward, bytes, deadline);
    const Result<RedisForwardReply> reply = NoteReply(peer, answer.status, answer.payload, /*writes=*/true);
    const Instant now = runtime_.clock.Now();
    if (!reply.ok()) {
      if (request.sent.boot == 0 || (is_first && !answer.ok() && IsRefusedForGood(answer))) return NotRunThere();
      if (now - heard_at >= kRedisForwardSilenceMax) return ResultLost(store);
      ORRERY_PROBE(runtime_.probes, "redis.forward.repeated");
      if (!deadline.PassedAt(now)) runtime_.scheduler.SleepFor(kForwardRetryPause);
      continue;
    }
    heard_at = now;
    switch (reply->verdict) {
      case ForwardVerdict::kRunning: break;
      case ForwardVerdict::kDone: return Bytes(reply->result);
      case ForwardVerdict::kDeclined: return NotRunThere();
      case ForwardVerdict::kForgotten: return ResultLost(store);
      case ForwardVerdict::kStale: {
        // The boot that it was meant for may have run it, unless that had ended before it was sent.
        const bool is_other_boot = request.sent.boot != 0 && reply->now.boot != request.sent.boot;
        if (is_other_boot && reply->now.uptime <= 2 * (now - sent_at)) return ResultLost(store);
        return Status(StatusCode::kWrongTarget, {});
      }
    }
  }
}

}  // namespace orrery
