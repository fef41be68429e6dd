#include "server/redis/cluster/forwarder.h"

#include <utility>

#include "api/methods.h"
#include "client/caller.h"
#include "runtime/base/probe.h"
#include "runtime/base/tunable_duration.h"
#include "runtime/clock.h"
#include "runtime/fiber/scheduler.h"
#include "runtime/fiber/stage_times.h"
#include "runtime/runtime.h"

namespace orrery {
namespace {

constexpr TunableDuration kForwardAttemptTimeout("timeout.redis.forward", kRedisForwardPoll, milliseconds(5));

using ForwardVerdict = RedisForwardReply::Verdict;

constexpr TunableDuration kPeerAvoided("timeout.redis.store_avoided", seconds(1), milliseconds(10));
constexpr Duration kForwardRetryPause = milliseconds(20);
/// How long work may run without advancing before the sender asks whether its store still leads.
constexpr TunableDuration kWaitForFormerLeader("timeout.redis.former_leader", seconds(3), milliseconds(5));
/// Enough for an election.
constexpr TunableDuration kLookUpTimeout("timeout.redis.outcome_lookup", seconds(10), milliseconds(50));

Status NotRunThere() {
  return {StatusCode::kNotLeader, {}};
}

}  // namespace

RedisForwarder::RedisForwarder(Runtime& runtime, RpcClient& rpc, RedisStorage& storage)
    : runtime_(runtime), rpc_(rpc), storage_(storage), last_id_(runtime.random.Split("redis forwarder").NextU64()) {}

bool RedisForwarder::MayTry(StoreId store) const {
  const auto avoided = avoided_until_.find(store);
  return avoided == avoided_until_.end() || avoided->second <= runtime_.clock.Now();
}

Result<Bytes> RedisForwarder::Run(StoreId store, const RedisHome& home, ByteView work,
                                  FunctionRef<bool(uint64_t, ByteView)> take_part) {
  const ScopedStage stage("forward");
  RedisForwardRequest request{.id = ++last_id_, .work = work};
  // Of the attempt that is permitted.
  RedisCommitId commit;
  Bytes result;
  bool has_permitted = false;
  Instant heard_at = runtime_.clock.Now();
  Instant advanced_at = heard_at;
  // lint: allow(retry_loop) Each round is another step of a conversation, which has no deadline of its own.
  for (int failures = 0;;) {
    const Deadline deadline = Deadline::After(runtime_.clock.Now(), kForwardAttemptTimeout.Get());
    const RpcReply answer = Caller(runtime_, rpc_).CallOnce(store, {RedisMethod::kForward, request.Encode()}, deadline);
    Result<RedisForwardReply> reply = answer.ok() ? RedisForwardReply::Decode(answer.payload) : answer.status;
    const Instant now = runtime_.clock.Now();
    // The work was turned away. Running it here instead would overtake the messages of those at the leader.
    if (reply.code() == StatusCode::kBusy && !request.work.empty() && now - heard_at < kRedisForwardPoll) {
      ORRERY_PROBE(runtime_.probes, "redis.forward.sent_again");
      runtime_.scheduler.SleepFor(kForwardRetryPause);
      continue;
    }
    request.work = {};
    if (!reply.ok()) {
      const bool keeps_retrying = has_permitted && result.empty() && now - heard_at < kRedisForwardSilenceMax;
      // One request may time out although the store is well: it is held while the work runs.
      if (++failures > 1 && !keeps_retrying) {
        avoided_until_[store] = now + kPeerAvoided.Get();
        break;
      }
      if (!deadline.PassedAt(now)) runtime_.scheduler.SleepFor(kForwardRetryPause);
      continue;
    }
    failures = 0;
    heard_at = now;
    const bool is_other_run = request.permits.run != 0 && reply->attempt.run != request.permits.run;
    if (is_other_run || reply->verdict == ForwardVerdict::kForgotten) break;
    if (reply->verdict == ForwardVerdict::kDone) {
      // The simulator may drop this reply, as if the other store had crashed before sending it.
      if (!result.empty() && runtime_.probes.Buggify("redis.forward.answer_lost", 0.05)) break;
      return Bytes(reply->result);
    }
    if (reply->verdict == ForwardVerdict::kDeclined) return NotRunThere();
    if (reply->verdict != ForwardVerdict::kRunning) advanced_at = now;
    // A store whose disk hangs still answers, but its work may never end.
    if (now - advanced_at >= kWaitForFormerLeader.Get() && HasMoved(home, store)) {
      ORRERY_PROBE(runtime_.probes, "redis.forward.leader_moved");
      break;
    }
    if (reply->verdict == ForwardVerdict::kPart) {
      Decoder part(reply->result);
      const uint64_t offset = part.Varint();
      if (!take_part(offset, part.Rest()) && !has_permitted) break;
      request.permits = reply->attempt;
    }
    if (reply->verdict != ForwardVerdict::kPrepared) continue;
    has_permitted = true;
    request.permits = reply->attempt;
    commit = std::move(reply->commit);
    result = reply->result;
  }
  return has_permitted ? LookUp(store, commit, std::move(result)) : NotRunThere();
}

bool RedisForwarder::HasMoved(const RedisHome& home, StoreId store) {
  const StoreId leader = storage_.FindLeader(home);
  return leader.valid() && leader != store;
}

Result<Bytes> RedisForwarder::LookUp(StoreId store, const RedisCommitId& commit, Bytes result) {
  if (!commit.key.empty()) {
    const Status settled = storage_.Settle(commit, Deadline::After(runtime_.clock.Now(), kLookUpTimeout.Get()));
    if (settled.code() == StatusCode::kConflict) {
      ORRERY_PROBE(runtime_.probes, "redis.forward.withdrawn");
      return NotRunThere();
    }
    if (settled.ok() && !result.empty()) {
      ORRERY_PROBE(runtime_.probes, "redis.forward.looked_up");
      return result;
    }
  }
  return Status(StatusCode::kUnknownOutcome, "store " + ToString(store) + ", which leads the key, did not answer");
}

}  // namespace orrery
