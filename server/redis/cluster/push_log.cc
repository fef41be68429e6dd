#include "server/redis/cluster/push_log.h"

#include <algorithm>
#include <utility>

#include "api/methods.h"
#include "runtime/base/assert.h"
#include "runtime/clock.h"
#include "runtime/runtime.h"

namespace orrery {
namespace {

constexpr size_t kPushLogKeysMax = 4096;
constexpr size_t kFollowersMax = 4096;

}  // namespace

Bytes RedisPushes::Encode() const {
  Bytes bytes;
  Encoder(bytes).Fixed64(log).Varint(position).Fixed8(missed ? 1 : 0);
  AppendRedisDigests(keys, bytes);
  return bytes;
}

Result<RedisPushes> RedisPushes::Decode(ByteView bytes) {
  Decoder decoder(bytes);
  RedisPushes pushes{.log = decoder.Fixed64(), .position = decoder.Varint(), .missed = decoder.Fixed8() != 0};
  pushes.keys = TakeRedisDigests(decoder, kPushLogKeysMax);
  ORRERY_RETURN_IF_ERROR(decoder.Finish("Redis push notifications"));
  return pushes;
}

RedisPushLog::RedisPushLog(Runtime& runtime, RpcServer& server)
    : runtime_(runtime),
      id_(runtime.random.Split("redis push log").NextU64() | 1),
      heartbeat_(runtime.scheduler, [this] { AnswerAll(); }) {
  const auto receive = [this](const RpcContext& context, const Bytes& request, Responder responder) {
    Receive(context.from.node, request, std::move(responder));
  };
  server.RegisterDeferred(RedisMethod::kPushes, MethodName(RedisMethod::kPushes), receive);
}

void RedisPushLog::Append(std::span<const RedisDigest> keys) {
  if (keys.empty()) return;
  end_ += keys.size();
  if (keys.size() > kPushLogKeysMax) keys = keys.last(kPushLogKeysMax);
  keys_.insert(keys_.end(), keys.begin(), keys.end());
  while (keys_.size() > kPushLogKeysMax) keys_.pop_front();
  AnswerAll();
}

void RedisPushLog::AnswerAll() {
  for (auto& [node, held] : std::exchange(held_, {})) held.responder.Complete(Since(id_, held.position));
  heartbeat_.Disarm();
}

void RedisPushLog::Receive(NodeId from, ByteView bytes, Responder responder) {
  const Result<RedisPushes> request = RedisPushes::Decode(bytes);
  if (!request.ok()) return responder.Complete(request.status());
  if (request->log != id_ || request->position != end_) {
    return responder.Complete(Since(request->log, request->position));
  }
  if (held_.size() >= kFollowersMax)
    return responder.Complete(Status(StatusCode::kBusy, "too many stores are following the push log"));
  HeldRequest& held = held_[from];
  if (held.responder.valid()) held.responder.Complete(Since(id_, held.position));
  held = {.position = end_, .responder = std::move(responder)};
  if (!heartbeat_.armed()) heartbeat_.Arm(runtime_.clock.Now() + kRedisPushHeartbeat);
}

Bytes RedisPushLog::Since(uint64_t log, uint64_t position) const {
  ORRERY_ASSERT(keys_.size() == std::min<uint64_t>(end_, kPushLogKeysMax));
  RedisPushes pushes{.log = id_, .position = end_};
  pushes.missed = log != id_ || position > end_ || end_ - position > keys_.size();
  if (!pushes.missed) pushes.keys.assign(keys_.end() - static_cast<std::ptrdiff_t>(end_ - position), keys_.end());
  return pushes.Encode();
}

}  // namespace orrery
