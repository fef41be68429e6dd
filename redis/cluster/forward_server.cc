#include "redis/cluster/forward_server.h"

#include "api/methods.h"
#include "runtime/base/probe.h"
#include "runtime/clock.h"
#include "runtime/process.h"
#include "runtime/runtime.h"

namespace orrery {
namespace {

using ServedVerdict = RedisForwardReply::Verdict;

constexpr size_t kForwardedMax = 2048;
constexpr size_t kForwardSlotsMax = size_t{1} << 16;
/// Well beyond the time for which a sender waits in silence.
constexpr Duration kForwardSlotKept = seconds(20);

}  // namespace

RedisForwardServer::RedisForwardServer(Runtime& runtime, RpcServer& server, size_t& running, Handler handler)
    : runtime_(runtime),
      running_(running),
      handler_(std::move(handler)),
      boot_(runtime.random.Split("redis forward server").NextU64() | 1),
      started_(runtime.clock.Now()),
      forgetting_(runtime.scheduler, [this] { ForgetIdleSlots(); }),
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

void RedisForwardServer::Answer(Responder& responder, ServedVerdict verdict, ByteView result) const {
  const RedisProcessTime now{.boot = boot_, .uptime = runtime_.clock.Now() - started_};
  responder.Complete(RedisForwardReply{.verdict = verdict, .now = now, .result = result}.Encode());
}

void RedisForwardServer::Receive(StoreId origin, Bytes bytes, Responder responder) {
  const Result<RedisForwardRequest> request = RedisForwardRequest::Decode(bytes);
  if (!request.ok()) return responder.Complete(request.status());
  const Instant now = runtime_.clock.Now();
  const bool writes = request->sender != 0;
  const std::pair slot(request->sender, request->slot);
  if (writes) {
    if (request->sent.boot != boot_) return Answer(responder, ServedVerdict::kStale);
    const auto known = slots_.find(slot);
    if (known != slots_.end() && known->second->sequence == request->sequence) {
      return Repeat(*known->second, std::move(responder));
    }
    const Duration age = now - started_ - request->sent.uptime;
    const bool is_replaced = known != slots_.end() && known->second->sequence > request->sequence;
    if (is_replaced || age >= kForwardSlotKept / 2) return Answer(responder, ServedVerdict::kForgotten);
    if (age > kRedisForwardAgeMax) {
      ORRERY_PROBE(runtime_.probes, "redis.forward.too_old");
      return Answer(responder, ServedVerdict::kStale);
    }
    if (known == slots_.end() && slots_.size() >= kForwardSlotsMax) {
      return responder.Complete(Status(StatusCode::kBusy, "too many Redis commands are being forwarded"));
    }
  }
  const auto work = std::make_shared<Work>(Work{.sequence = request->sequence,
                                                .asked_at = now,
                                                .responder = std::move(responder),
                                                .memory = MemoryAccount::Charge(&runtime_.process.memory())});
  if (writes) slots_[slot] = work;
  if (writes && !forgetting_.armed()) forgetting_.Arm(now + kForwardSlotKept);
  const size_t offset = bytes.size() - request->work.size();
  const bool has_room = work->memory.Set(2 * bytes.size()).ok();
  auto run = [this, work, origin, offset, held = std::move(bytes)] {
    Run(*work, origin, ByteView(held).substr(offset));
  };
  if (has_room && fibers_.TrySpawn({"work", ++spawned_}, std::move(run))) {
    ++running_;
    return;
  }
  work->memory.Clear();
  work->verdict = ServedVerdict::kDeclined;
  Answer(work->responder, work->verdict);
}

/// The sender's requests alternate: one is held until it times out, and the next tells it that the work goes on.
void RedisForwardServer::Repeat(Work& work, Responder responder) {
  ORRERY_PROBE(runtime_.probes, "redis.forward.seen_before");
  work.asked_at = runtime_.clock.Now();
  if (work.verdict == ServedVerdict::kRunning && !work.responder.valid()) {
    work.responder = std::move(responder);
    return;
  }
  if (work.responder.valid()) Answer(work.responder, work.verdict);
  Answer(responder, work.verdict, work.result);
}

void RedisForwardServer::Run(Work& work, StoreId origin, ByteView request) {
  const auto is_wanted = [&] { return runtime_.clock.Now() - work.asked_at < kRedisForwardSilenceMax; };
  std::optional<Bytes> result = handler_(origin, request, is_wanted);
  --running_;
  work.verdict = result ? ServedVerdict::kDone : ServedVerdict::kDeclined;
  work.result = std::move(result).value_or(Bytes());
  work.memory.Set(work.result.size()).IgnoreError();  // It has to be kept either way.
  if (work.responder.valid()) Answer(work.responder, work.verdict, work.result);
}

void RedisForwardServer::ForgetIdleSlots() {
  const Instant now = runtime_.clock.Now();
  std::erase_if(slots_, [now](const auto& slot) { return now - slot.second->asked_at >= kForwardSlotKept; });
  if (!slots_.empty()) forgetting_.Arm(now + kForwardSlotKept);
}

}  // namespace orrery
