#include "client/caller.h"

#include <algorithm>

#include "api/access/access_denied.h"
#include "client/request_text.h"
#include "runtime/base/probe.h"
#include "runtime/clock.h"
#include "runtime/fiber/change_scope.h"
#include "runtime/fiber/retry.h"
#include "runtime/fiber/task_group.h"
#include "runtime/log.h"
#include "runtime/runtime.h"

namespace orrery {
namespace {

constexpr Duration kLongWorkTimeout = seconds(30);
constexpr Duration kBusyPause = milliseconds(100);

/// Programs may send methods that have no row, such as the echo.
const MethodInfo& RowOfMethod(RpcMethod method) {
  static constexpr MethodInfo kUnlisted = {RpcOwnMethod::kEcho,       "an unknown method",      Needs::kUser,
                                           MethodEffect::kIdempotent, MethodTimeouts::kRequest, 1};
  const MethodInfo* const row = FindMethod(method.number());
  return row == nullptr ? kUnlisted : *row;
}

MethodEffect EffectOfRequest(const CallRequest& request) {
  return request.effect ? *request.effect : RowOfMethod(request.method).effect;
}

RpcSending SendingOf(const CallRequest& request) {
  return IsBundled(request.method.number()) ? RpcSending::kBundled : RpcSending::kAtOnce;
}

std::optional<ErrorDetail> DetailOf(ByteView payload) {
  if (payload.empty()) return std::nullopt;
  Result<ErrorDetail> detail = Decode<ErrorDetail>(payload);
  return detail.ok() ? std::optional(*std::move(detail)) : std::nullopt;
}

const char* ReasonFor(Caller::Next next) {
  switch (next) {
    case Caller::Next::kFollowHint: return "at once, at the leader that the answer names";
    case Caller::Next::kUseNewRoute: return "at once, with a newer route";
    case Caller::Next::kLookUpRoute: return "after a pause and a lookup of the region";
    case Caller::Next::kAwaitLeader: return "after a pause, because no store that serves it is known";
    case Caller::Next::kAwaitCapacity: return "when the store or the connection has capacity";
    case Caller::Next::kDone: break;
  }
  ORRERY_UNREACHABLE("a request that is done has no next attempt");
}

void NoteIfChanged(MethodEffect effect, const Status& verdict) {
  const bool may_have_effect = verdict.ok() || verdict.code() == StatusCode::kUnknownOutcome;
  if (effect != MethodEffect::kRead && may_have_effect) ChangeScope::NoteChange();
}

Result<Bytes> AnswerOf(SendOutcome outcome) {
  ORRERY_RETURN_IF_ERROR(outcome.Verdict());
  return std::move(outcome.payload);
}

}  // namespace

Status DeadlinePassed(const Status& last) {
  return Status(StatusCode::kTimeout, "deadline passed" + (last.ok() ? "" : "; last answer " + last.ToString()));
}

Status SendOutcome::Verdict() const {
  if (status.ok() || effect == MethodEffect::kRead) return ReadStatus(status);
  const StatusCode code = status.code();
  // A copy of a refused attempt may still arrive, at a store that leads by then or has not learnt of revoked rights.
  if (may_have_effect() && code == StatusCode::kTimeout) {
    return {StatusCode::kUnknownOutcome, std::string(status.message())};
  }
  if (may_have_effect() && (IsRetryable(code) || IsAccessDenied(status))) return UnknownOutcome(status);
  // An earlier attempt may have had space, reached a newer release, or be the very reason for this refusal.
  const bool hides_effect =
      code == StatusCode::kNoSpace || code == StatusCode::kVersionMismatch || effect != MethodEffect::kIdempotent;
  if (!maybe_applied || !hides_effect || code == StatusCode::kUnknownOutcome) return status;
  return {StatusCode::kUnknownOutcome,
          "an attempt whose answer was lost may have succeeded; the next one got " + status.ToString()};
}

void PendingCall::Finish::Trace(const RpcReply& reply) const {
  if (traced_request.empty()) return;
  ORRERY_LOG(runtime->log, LogLevel::kDebug, "client", "done {} -> {}", traced_request, ReplyText(method, reply));
}

RpcReply PendingCall::Finish::operator()(RpcReply reply) const {
  Trace(reply);
  if (effect == MethodEffect::kRead) reply.status = ReadStatus(reply.status);
  NoteIfChanged(effect, reply.status);
  return reply;
}

Caller::Caller(Runtime& runtime, RpcClient& rpc, ClientOptions options, std::optional<Random> random)
    : runtime_(runtime),
      rpc_(rpc),
      options_(std::move(options)),
      random_(random.value_or(runtime.random.Split(rpc.counts().calls)).Split("backoff")) {}

PendingCall::Finish Caller::Begin(Target to, const CallRequest& request) {
  PendingCall::Finish finish{.runtime = &runtime_, .effect = EffectOfRequest(request), .method = request.method};
  if (finish.effect != MethodEffect::kRead) rpc_.NoteChangeSent();
  if (runtime_.log.Enabled(LogLevel::kDebug)) {
    finish.traced_request = RequestText(request.method, StoreId(to.node.value()), request.bytes);
    ORRERY_LOG(runtime_.log, LogLevel::kDebug, "client", "send {}", finish.traced_request);
  }
  return finish;
}

PendingCall Caller::Start(Target to, const CallRequest& request, Deadline deadline) {
  PendingCall pending;
  pending.finish_ = Begin(to, request);
  pending.call_ = rpc_.CallAsync(Endpoint{to.node}, request.method, request.bytes, deadline, SendingOf(request));
  return pending;
}

void Caller::Start(Target to, const CallRequest& request, Deadline deadline, std::function<void(RpcReply)> done) {
  rpc_.CallThen(
      Endpoint{to.node}, request.method, request.bytes, deadline,
      [finish = Begin(to, request), done = std::move(done)](RpcReply reply) { done(finish(std::move(reply))); });
}

Result<Bytes> Caller::Call(StoreId store, const CallRequest& request, Deadline deadline) {
  return AnswerOf(Send(request, deadline, [&](SendOutcome& outcome) {
    const std::optional<Failure> failure = Attempt(store, request, deadline, outcome);
    if (!failure) return Next::kDone;
    return failure->code == StatusCode::kBusy ? Next::kAwaitCapacity : Next::kAwaitLeader;
  }));
}

Result<Bytes> Caller::Call(Router& members, const CallRequest& request, Deadline deadline) {
  return AnswerOf(
      Send(request, deadline, [&](SendOutcome& outcome) { return TryLeader(members, request, deadline, outcome); }));
}

RpcReply Caller::CallPastBusy(Target to, const CallRequest& request, Deadline deadline) {
  RpcReply reply;
  reply.status = Retry(runtime_, Backoff::Every(kBusyPause), deadline, [&]() -> NextTry {
    reply = CallOnce(to, request, deadline);
    return reply.status.code() == StatusCode::kBusy ? NextTry::Later(reply.status) : reply.status;
  });
  return reply;
}

/// Each store has a fiber of its own, so that a silent store does not use up the time for asking a busy one again.
std::map<StoreId, RpcReply> Caller::CollectReplies(const std::vector<StoreId>& stores, const CallRequest& request,
                                                   Deadline deadline) {
  std::map<StoreId, RpcReply> replies;
  TaskGroup calls(runtime_.domain, "call all", SIZE_MAX);
  for (const StoreId store : stores) {
    if (!replies.emplace(store, Status(StatusCode::kUnavailable, "this process is stopping")).second) continue;
    calls.Spawn("call", [&, store] { replies.at(store) = CallPastBusy(store, request, deadline); });
  }
  calls.JoinAll();
  // The ChangeScope of this fiber does not cover the others.
  for (const auto& [store, reply] : replies) NoteIfChanged(EffectOfRequest(request), reply.status);
  return replies;
}

SendOutcome Caller::Send(const CallRequest& request, Deadline deadline, FunctionRef<Next(SendOutcome&)> step) {
  SendOutcome outcome{.effect = EffectOfRequest(request)};
  const auto attempt = [&]() -> NextTry {
    const Next next = step(outcome);
    const bool is_spent = outcome.effect == MethodEffect::kAtMostOnce && outcome.may_have_effect();
    if (next == Next::kDone || is_spent) return Status::Ok();
    ORRERY_LOG(runtime_.log, LogLevel::kDebug, "client", "{} is sent again {}: {}", RowOfMethod(request.method).name,
               ReasonFor(next), outcome.status.ToString());
    const StoreId busy = std::exchange(outcome.busy_store, StoreId());
    const Status why = outcome.status.ok() ? DeadlinePassed(outcome.status) : outcome.status;
    if (next == Next::kFollowHint || next == Next::kUseNewRoute) return NextTry::Now(why);
    return NextTry::Later(why, busy.valid() ? &refused_[{busy, request.method.number()}] : nullptr);
  };
  if (deadline.PassedAt(runtime_.clock.Now()) || !Retry(runtime_, NewBackoff(), deadline, attempt).ok()) {
    outcome.status = DeadlinePassed(outcome.status);
    outcome.status = outcome.Verdict();
  }
  if (outcome.effect != MethodEffect::kRead) {
    NoteIfChanged(outcome.effect, outcome.maybe_applied ? Status::Ok() : outcome.Verdict());
  }
  return outcome;
}

Deadline Caller::AttemptEnd(const CallRequest& request, size_t timeouts) const {
  Duration timeout = std::max(request.timeout_min, options_.AttemptTimeout(timeouts, request.bytes.size()));
  switch (RowOfMethod(request.method).timeouts) {
    case MethodTimeouts::kProbe: timeout = std::max(request.timeout_min, options_.attempt_timeout); break;
    case MethodTimeouts::kRequest: break;
    case MethodTimeouts::kLongWork: timeout = std::max(timeout, kLongWorkTimeout); break;
    case MethodTimeouts::kLongPoll: return Deadline::Never();
  }
  return Deadline::After(runtime_.clock.Now(),
                         request.tune_timeout == nullptr ? timeout : request.tune_timeout(timeout));
}

/// Waits no longer than an attempt, because the leader may change meanwhile, and for at most half the time that is
/// left: under overload the window then goes to requests that can still be answered in time.
bool Caller::AwaitWindow(StoreId store, size_t bytes, Deadline deadline, SendWindows::Slot& slot) {
  const Instant now = runtime_.clock.Now();
  Duration timeout = options_.attempt_timeout;
  if (!deadline.never()) timeout = std::min(timeout, (deadline.at() - now) / 2);
  return rpc_.windows().Take(NodeIdOf(store), bytes, Deadline::After(now, timeout), slot);
}

std::optional<Caller::Failure> Caller::Attempt(StoreId store, const CallRequest& request, Deadline deadline,
                                               SendOutcome& outcome) {
  SendWindows::Slot slot;
  if (rpc_.windows().IsLarge(request.bytes.size()) && !AwaitWindow(store, request.bytes.size(), deadline, slot)) {
    ORRERY_PROBE(runtime_.probes, "client.window_full");
    if (!outcome.may_have_effect()) {  // Else the last answer says why the outcome is unknown.
      outcome.status = Status(StatusCode::kBusy, "too many large requests of this process are under way to store " +
                                                     std::to_string(store.value()));
    }
    return Failure{.store = store, .code = StatusCode::kBusy, .detail = {}, .in_response = false, .was_sent = false};
  }
  // A request that is sent only once gains nothing by giving its attempt up early.
  const bool is_single = outcome.effect == MethodEffect::kAtMostOnce;
  const Deadline end = is_single ? Deadline::Never() : AttemptEnd(request, outcome.timeouts);
  const PendingCall::Finish finish = Begin(store, request);
  RpcReply reply = rpc_.CallAsync(Endpoint{NodeIdOf(store)}, request.method, request.bytes, deadline.Earlier(end),
                                  SendingOf(request))
                       .Get();
  finish.Trace(reply);
  if (end.PassedAt(runtime_.clock.Now())) ++outcome.timeouts;
  outcome.status = reply.status;
  std::optional<ErrorDetail> detail;
  if (!reply.status.ok()) {
    detail = DetailOf(reply.payload);
  } else if (request.refusal_in) {
    if (std::optional<RegionRefusal> refusal = (*request.refusal_in)(reply.payload)) {
      outcome.status = std::move(refusal->status);
      detail = std::move(refusal->detail);
    }
  }
  const StatusCode code = outcome.status.code();
  if (code == StatusCode::kBusy) {
    outcome.busy_store = store;
  } else if (const auto waiting = refused_.find({store, request.method.number()}); waiting != refused_.end()) {
    if (waiting->second.NotifyOne()) ORRERY_PROBE(runtime_.probes, "client.busy_store_has_room");
  }
  if (!IsRetryable(code) && code != StatusCode::kUnknownOutcome) {
    outcome.payload = std::move(reply.payload);
    return std::nullopt;
  }
  ++outcome.failures;
  if (code == StatusCode::kUnknownOutcome) outcome.maybe_applied = true;
  (code == StatusCode::kEpochNotMatch ? outcome.may_fit_again : outcome.may_be_copied) |= reply.answered;
  return Failure{.store = store,
                 .code = code,
                 .detail = std::move(detail),
                 .in_response = reply.status.ok(),
                 .unreachable = !reply.answered && code != StatusCode::kBusy};
}

Caller::Next Caller::TryLeader(Router& members, const CallRequest& request, Deadline deadline, SendOutcome& outcome) {
  const StoreId store = members.Target();
  const std::optional<Failure> failure = Attempt(store, request, deadline, outcome);
  if (!failure) {
    members.Confirm(store);
    return Next::kDone;
  }
  if (!failure->unreachable) return Redirect(members, *failure);
  members.Miss(store);
  return Next::kAwaitLeader;
}

Caller::Next Caller::Redirect(Router& router, const Failure& failure) {
  if (!failure.was_sent) return Next::kAwaitCapacity;
  const std::optional<ErrorDetail>& detail = failure.detail;
  failure.code == StatusCode::kBusy ? router.Delay(failure.store) : router.Reject(failure.store, detail);
  if (detail && detail->leader_store.valid() && detail->leader_store != failure.store &&
      router.Target() == detail->leader_store) {
    ORRERY_PROBE(runtime_.probes, "client.followed_hint");
    return Next::kFollowHint;
  }
  return failure.code == StatusCode::kBusy ? Next::kAwaitCapacity : Next::kAwaitLeader;
}

}  // namespace orrery
