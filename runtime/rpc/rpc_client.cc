#include "runtime/rpc/rpc_client.h"

#include <utility>
#include <vector>

#include "runtime/base/error_site.h"
#include "runtime/base/work_observer.h"
#include "runtime/fiber/scheduler.h"
#include "runtime/rpc/rpc_transport.h"

namespace orrery {
namespace {

constexpr ErrorSite kUnsentErrors("error.rpc.not_sent", {StatusCode::kBusy, StatusCode::kUnavailable});
/// The caller stops waiting while the request is on its way, so its effect comes after the error.
constexpr ErrorSite kAbandonedErrors("error.rpc.abandoned", {StatusCode::kUnknownOutcome});
constexpr ErrorSite kLostAnswerErrors("error.rpc.answer_lost", {StatusCode::kUnknownOutcome});

/// The payload of a frame is its tail: what remains of the message once the head is cut off.
Bytes KeepTail(Bytes message, size_t tail_size) {
  message.erase(0, message.size() - tail_size);
  return message;
}

}  // namespace

RpcReply RpcCall::Get() {
  Result<RpcReply> reply = future_.Get();
  return reply.ok() ? std::move(*reply) : RpcReply(reply.status());
}

void RpcClient::Waiter::Tell(RpcReply reply) {
  if (promise.has_value()) {
    promise->Set(std::move(reply));
  } else {
    done(std::move(reply));
  }
}

RpcClient::RpcClient(RpcTransport& transport, const RpcClientOptions& options)
    : transport_(transport),
      options_(options),
      nonce_(transport.environment().random.Split("client nonce").NextU64()),
      timer_(transport.environment().scheduler, [this] { OnTimer(); }),
      // Legal: the requests may be larger.
      windows_(transport.environment().probes.Buggify("rpc.client.small_window", 0.3) ? SendWindows::kBytesMax / 512
                                                                                      : SendWindows::kBytesMax) {
  ORRERY_ASSERT(transport_.client_ == nullptr);
  transport_.client_ = this;
}

RpcClient::~RpcClient() {
  closed_ = true;
  while (!pending_.empty()) {
    Complete(pending_.begin()->first, Status(StatusCode::kUnknownOutcome, "the client closed before an answer"));
  }
  transport_.client_ = nullptr;
}

Result<Bytes> RpcClient::Call(Endpoint to, RpcMethod method, ByteView request, Deadline deadline) {
  return CallForReply(to, method, request, deadline).ToResult();
}

RpcReply RpcClient::CallForReply(Endpoint to, RpcMethod method, ByteView request, Deadline deadline) {
  return CallAsync(to, method, request, deadline).Get();
}

RpcCall RpcClient::CallAsync(Endpoint to, RpcMethod method, ByteView request, Deadline deadline, RpcSending sending) {
  Promise<RpcReply> promise;
  RpcCall call(promise.GetFuture());
  Start(to, method, request, deadline, sending, Waiter{nullptr, std::move(promise)});
  return call;
}

void RpcClient::CallThen(Endpoint to, RpcMethod method, ByteView request, Deadline deadline, Done done) {
  Start(to, method, request, deadline, RpcSending::kAtOnce, Waiter{std::move(done), std::nullopt});
}

Status RpcClient::CheckBeforeSending(Endpoint to, ByteView request, Deadline deadline) const {
  RpcEnvironment& environment = transport_.environment();
  if (closed_) return Status(StatusCode::kUnavailable, "the rpc client is closing; nothing was sent");
  if (deadline.PassedAt(environment.scheduler.now()))
    return Status(StatusCode::kTimeout, "the deadline passed before anything was sent");
  if (request.size() > kRpcPayloadBytesMax)
    return Status(StatusCode::kTooLarge, "a request of " + std::to_string(request.size()) +
                                             " bytes exceeds the limit of " + std::to_string(kRpcPayloadBytesMax));
  // Legal, as below: any call may find too many before it.
  if (pending_.size() >= options_.calls_max || environment.probes.Buggify("rpc.client.calls_max", 0.005)) {
    ORRERY_PROBE(environment.probes, "rpc.client.too_many_calls");
    return Status(StatusCode::kBusy, std::to_string(pending_.size()) + " calls await answers");
  }
  if (environment.network.QueuedBytes(to) > options_.queued_bytes_max ||
      environment.probes.Buggify("rpc.client.queue_full", 0.005)) {
    ORRERY_PROBE(environment.probes, "rpc.client.send_queue_full");
    return Status(StatusCode::kBusy, "the send queue to node " + ToString(to.node) + " is full");
  }
  return Status::Ok();
}

void RpcClient::Start(Endpoint to, RpcMethod method, ByteView request, Deadline deadline, RpcSending sending,
                      Waiter waiter) {
  ++counts_.calls;
  Status refused = CheckBeforeSending(to, request, deadline);
  if (refused.ok() && send_check_) refused = send_check_(method);
  if (refused.ok()) refused = kUnsentErrors.Draw(method.number());
  if (!refused.ok()) return waiter.Tell(RpcReply(std::move(refused)));
  RpcEnvironment& environment = transport_.environment();
  const uint64_t sequence = ++last_sequence_;
  RpcRequestFrame frame{.id = {nonce_, sequence}, .method = method, .budget = std::nullopt, .payload = request};
  if (!deadline.never()) frame.budget = deadline.at() - environment.scheduler.now();
  if (!kAbandonedErrors.Draw(method.number()).ok()) deadline = Deadline::At(environment.scheduler.now());
  pending_.emplace_hint(pending_.end(), sequence, Pending{to, deadline, std::move(waiter)});
  if (!deadline.never()) {
    deadlines_.emplace(deadline.at(), sequence);
    ArmTimer();
  }
  ORRERY_OBSERVE(OnCall(WorkObserver::CallStep::kSent, nonce_, sequence));
  Bytes encoded = EncodeRpcRequest(frame);
  if (sending == RpcSending::kAtOnce || refusing_bundles_.contains(to)) {
    return environment.network.Send(to, Channel::kRpc, std::move(encoded));
  }
  transport_.bundles_.Add({to, RpcFrameKind::kRequest, nonce_, method}, std::move(encoded));
}

void RpcClient::KeepBundled(std::vector<Bytes> frames) {
  for (Bytes& frame : frames) {
    const RpcCallId id = DecodeRpcRequest(frame).value().id;
    if (const auto call = pending_.find(id.sequence); call != pending_.end())
      call->second.bundled_frame = std::move(frame);
  }
}

/// The peer has served none of the bundled calls, and will refuse the bundles that are still on their way.
void RpcClient::OnBundleRefused(Endpoint peer) {
  RpcEnvironment& environment = transport_.environment();
  ORRERY_PROBE(environment.probes, "rpc.bundle.refused");
  refusing_bundles_.insert(peer);
  std::vector<Bytes> frames;
  for (auto& [sequence, call] : pending_) {
    if (call.to != peer || call.bundled_frame.empty()) continue;
    const Bytes kept = std::exchange(call.bundled_frame, {});
    RpcRequestFrame frame = DecodeRpcRequest(kept).value();
    if (call.deadline.PassedAt(environment.scheduler.now())) continue;
    if (frame.budget) frame.budget = call.deadline.at() - environment.scheduler.now();
    frames.push_back(EncodeRpcRequest(frame));
  }
  for (Bytes& frame : frames) environment.network.Send(peer, Channel::kRpc, std::move(frame));
}

void RpcClient::OnResponse(Endpoint from, const RpcResponseFrame& frame, Bytes message) {
  silent_.erase(from);
  if (frame.id == RpcCallId{.nonce = nonce_, .sequence = 0}) return OnBundleRefused(from);
  const auto found = frame.id.nonce == nonce_ ? pending_.find(frame.id.sequence) : pending_.end();
  const bool awaited = found != pending_.end() && found->second.to == from;
  if (!awaited) {
    ++counts_.late_answers;
    ORRERY_PROBE(transport_.environment().probes, "rpc.client.late_answer");
    return;
  }
  if (Status lost = kLostAnswerErrors.Draw(); !lost.ok()) return Complete(frame.id.sequence, std::move(lost));
  ++counts_.answers;
  Status status = StatusOf(frame);
  Bytes payload = KeepTail(std::move(message), frame.payload.size());
  RpcReply reply(std::move(status), std::move(payload));
  reply.answered = true;
  Complete(frame.id.sequence, std::move(reply));
}

void RpcClient::Complete(uint64_t sequence, RpcReply reply) {
  auto ended = pending_.extract(sequence);
  ORRERY_ASSERT(!ended.empty());
  Pending& call = ended.mapped();
  if (!call.deadline.never()) {
    deadlines_.erase({call.deadline.at(), sequence});
    ArmTimer();
  }
  call.waiter.Tell(std::move(reply));
}

void RpcClient::FailAll(Endpoint peer, const Status& why) {
  refusing_bundles_.erase(peer);  // It may return with a later release.
  // Collected first: a callback may start the next call, which belongs to the next connection epoch.
  std::vector<uint64_t> ended;
  for (const auto& [sequence, call] : pending_) {
    if (call.to == peer) ended.push_back(sequence);
  }
  if (!ended.empty()) ORRERY_PROBE(transport_.environment().probes, "rpc.client.disconnected_with_calls");
  counts_.disconnects += ended.size();
  for (const uint64_t sequence : ended) Complete(sequence, why);
}

void RpcClient::ArmTimer() {
  if (deadlines_.empty()) return timer_.Disarm();
  const Instant first = deadlines_.begin()->first;
  if (armed_at_ == first && timer_.armed()) return;
  armed_at_ = first;
  timer_.Arm(first);
}

void RpcClient::OnTimer() {
  const Instant now = transport_.environment().scheduler.now();
  std::vector<uint64_t> expired;
  for (const auto& [at, sequence] : deadlines_) {
    if (at > now) break;
    expired.push_back(sequence);
    silent_.insert(pending_.at(sequence).to);
  }
  counts_.timeouts += expired.size();
  for (const uint64_t sequence : expired) {
    ORRERY_PROBE(transport_.environment().probes, "rpc.client.deadline_after_sending");
    Complete(sequence, Status(StatusCode::kUnknownOutcome, "no answer before the deadline"));
  }
  ArmTimer();
}

}  // namespace orrery
