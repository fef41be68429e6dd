#include "server/redis/cluster/forward_server.h"

#include "api/methods.h"
#include "runtime/base/assert.h"
#include "runtime/base/probe.h"
#include "runtime/base/tunable_duration.h"
#include "runtime/clock.h"
#include "runtime/fiber/stage_times.h"
#include "runtime/process.h"
#include "runtime/runtime.h"

namespace orrery {
namespace {

using ServedVerdict = RedisForwardReply::Verdict;

constexpr size_t kForwardedMax = 2048;
/// Other writers of the same keys wait meanwhile.
constexpr TunableDuration kPermissionTimeout("timeout.redis.permission", seconds(1), milliseconds(1));
constexpr Duration kNearPermission = milliseconds(5);
/// Once the large replies of other runs take so much, a reply is left to the store of its client, which waits for room.
constexpr size_t kHeldReplyBytesMax = size_t{32} << 20;

}  // namespace

RedisForwardServer::Run::Run(RedisForwardServer& server, StoreId store, uint64_t number)
    : server_(server),
      runtime_(server.runtime_),
      store_(store),
      origin_(server.origins_[store]),
      state_{.verdict = ServedVerdict::kRunning, .attempt = {.run = number}},
      memory_(&runtime_.process.memory()),
      reply_memory_(&runtime_.process.memory()) {}

void RedisForwardServer::Run::Answer() {
  if (!responder_.valid()) return;
  state_.result = state_.verdict == ServedVerdict::kRunning ? ByteView() : ByteView(result_);
  responder_.Complete(state_.Encode());
}

/// A request is held while there is nothing to say. It times out, and the next one is told that the work goes on.
void RedisForwardServer::Run::Take(const RedisForwardRequest& request, Responder responder) {
  heard_at_ = runtime_.clock.Now();
  const bool is_prepared = state_.verdict == ServedVerdict::kPrepared;
  if ((is_prepared || state_.verdict == ServedVerdict::kPart) && request.permits == state_.attempt) {
    if (is_prepared) origin_.is_far = heard_at_ - asked_at_ > kNearPermission;
    state_.verdict = ServedVerdict::kRunning;
    permitted_.NotifyAll();
  }
  const bool was_held = responder_.valid();
  Answer();
  responder_ = std::move(responder);
  if (was_held || state_.verdict != ServedVerdict::kRunning) Answer();
}

void RedisForwardServer::Run::Ask(ServedVerdict verdict, RedisCommitId commit, Bytes result) {
  ORRERY_ASSERT(state_.verdict != ServedVerdict::kDone && state_.verdict != ServedVerdict::kDeclined);
  state_.verdict = verdict;
  ++state_.attempt.number;
  state_.commit = std::move(commit);
  result_ = std::move(result);
  asked_at_ = runtime_.clock.Now();
  Answer();
}

void RedisForwardServer::Run::AskPermission(RedisCommitId commit, Bytes result) {
  keeps_result_ = result.empty();
  Ask(ServedVerdict::kPrepared, std::move(commit), std::move(result));
}

bool RedisForwardServer::Run::SendPart(size_t offset, ByteView part) {
  const ScopedStage stage("reply");
  Bytes bytes;
  Encoder(bytes).Varint(offset).Raw(part);
  Ask(ServedVerdict::kPart, {}, std::move(bytes));
  // After a commit the sender keeps asking for so long. Before one, other writers of the same keys may be waiting.
  const Duration timeout = keeps_result_ ? kRedisForwardSilenceMax : kPermissionTimeout.Get();
  const auto is_confirmed = [this] { return state_.verdict == ServedVerdict::kRunning; };
  return permitted_.AwaitUntil(Deadline::After(asked_at_, timeout), is_confirmed);
}

bool RedisForwardServer::Run::HoldReply(size_t bytes) {
  if (bytes == reply_memory_.bytes()) return true;
  const size_t others = server_.reply_bytes_ - reply_memory_.bytes();
  const bool fits = (bytes < reply_memory_.bytes() || others < kHeldReplyBytesMax) && reply_memory_.Set(bytes).ok();
  server_.reply_bytes_ = others + reply_memory_.bytes();
  return fits;
}

bool RedisForwardServer::Run::AwaitPermission() {
  ORRERY_ASSERT(state_.attempt.number > 0);
  const ScopedStage stage("permission");
  const auto is_permitted = [this] { return state_.verdict == ServedVerdict::kRunning; };
  const Duration timeout = kPermissionTimeout.Get();
  const Deadline deadline = Deadline::After(asked_at_, IsWanted() ? timeout : Duration());
  // After a pause of this process the sender may have given up, and published later messages.
  if (permitted_.AwaitUntil(deadline, is_permitted) && runtime_.clock.Now() - asked_at_ <= timeout) return true;
  ORRERY_PROBE(runtime_.probes, "redis.forward.not_permitted");
  if (IsWanted()) origin_.silent_at = runtime_.clock.Now();  // Its other work shall not wait as long, one by one.
  return false;
}

RedisForwardServer::RedisForwardServer(Runtime& runtime, RpcServer& server, size_t& running, Handler handler)
    : runtime_(runtime),
      running_(running),
      handler_(std::move(handler)),
      random_(runtime.random.Split("redis forward server")),
      forgetting_(runtime.scheduler, [this] { ForgetResults(); }),
      fibers_(runtime.domain, "redis forwarded", kForwardedMax) {
  server.RegisterDeferred(RedisMethod::kForward, MethodName(RedisMethod::kForward),
                          [this](const RpcContext& context, Bytes request, Responder responder) {
                            Receive(StoreId(context.from.node.value()), std::move(request), std::move(responder));
                          });
}

RedisForwardServer::~RedisForwardServer() {
  fibers_.KillAll();
  running_ = 0;
}

void RedisForwardServer::Receive(StoreId origin, Bytes bytes, Responder responder) {
  const Result<RedisForwardRequest> request = RedisForwardRequest::Decode(bytes);
  if (!request.ok()) return responder.Complete(request.status());
  const std::pair key(origin, request->id);
  if (const auto known = runs_.find(key); known != runs_.end()) {
    return known->second.Take(*request, std::move(responder));
  }
  if (request->work.empty()) return responder.Complete(RedisForwardReply().Encode());
  const auto entry = runs_.try_emplace(key, *this, origin, random_.NextU64() | 1).first;
  Run& run = entry->second;
  run.Take(*request, std::move(responder));
  const size_t offset = bytes.size() - request->work.size();
  const bool has_memory = run.memory_.Set(2 * bytes.size()).ok();
  auto execute = [this, entry, offset, held = std::move(bytes)] { Execute(entry, ByteView(held).substr(offset)); };
  ++running_;
  if (!has_memory || !fibers_.TrySpawn({"work", run.state_.attempt.run}, std::move(execute)))
    Finish(entry, std::nullopt);
}

void RedisForwardServer::Execute(Runs::iterator entry, ByteView work) {
  Finish(entry, handler_(entry->second, work));
}

void RedisForwardServer::Finish(Runs::iterator entry, std::optional<Bytes> result) {
  ORRERY_ASSERT(running_ > 0);
  --running_;
  Run& run = entry->second;
  run.state_.verdict = result ? ServedVerdict::kDone : ServedVerdict::kDeclined;
  run.state_.commit = {};
  run.HoldReply(0);
  run.result_ = std::move(result).value_or(Bytes());
  run.Answer();
  if (!run.keeps_result_ || !run.memory_.Set(sizeof(Run) + run.result_.size()).ok()) {
    runs_.erase(entry);
  } else if (!forgetting_.armed()) {
    forgetting_.Arm(runtime_.clock.Now() + kRedisForwardSilenceMax);
  }
}

void RedisForwardServer::ForgetResults() {
  const Instant now = runtime_.clock.Now();
  std::erase_if(runs_, [now](const auto& entry) {
    const Run& run = entry.second;
    const bool has_ended = run.state_.verdict == ServedVerdict::kDone || run.state_.verdict == ServedVerdict::kDeclined;
    return has_ended && now - run.heard_at_ >= kRedisForwardSilenceMax;
  });
  if (!runs_.empty()) forgetting_.Arm(now + kRedisForwardSilenceMax);
}

}  // namespace orrery
