#include "client/request_sender.h"

#include <algorithm>

#include "api/access_denied.h"
#include "api/keys.h"
#include "client/request_text.h"
#include "runtime/base/probe.h"
#include "runtime/clock.h"
#include "runtime/fiber/scheduler.h"
#include "runtime/log.h"
#include "runtime/network.h"
#include "runtime/rpc/rpc_client.h"
#include "runtime/runtime.h"

namespace orrery {
namespace {

/// True if the answer settles the request: another attempt would say the same.
bool IsFinal(StatusCode code) {
  return !IsRetryable(code) && code != StatusCode::kUnknownOutcome;
}

std::string_view NameOf(RpcMethod method) {
  const MethodInfo* info = FindMethod(method.number());
  return info == nullptr ? "an unknown method" : info->name;
}

std::optional<ErrorDetail> DetailOf(ByteView payload) {
  if (payload.empty()) return std::nullopt;
  Result<ErrorDetail> detail = Decode<ErrorDetail>(payload);
  return detail.ok() ? std::optional(*std::move(detail)) : std::nullopt;
}

/// The placement driver may have moved the first region to stores that the client was never told of. Suspends.
void LearnFirstRegion(RegionFinder& regions, StoreId asked, Deadline deadline) {
  // It keeps the end of the raw keys in every split.
  const KeyPlace end{.row_key = Memcomparable(Bytes(1, static_cast<char>(KeyMode::kTransactional))), .before = true};
  if (!regions.Ask(asked, RegionsRequest{.begin = {}, .end = end.row_key}, deadline).ok()) return;
  const RequestSender::Route route = regions.known().Find(end);
  if (route == nullptr) return;
  for (const RegionMember& member : route->region.members) regions.router().Learn({Member{.store = member.life.store}});
}

}  // namespace

Status DeadlinePassed(const Status& last) {
  return Status(StatusCode::kTimeout, "deadline passed" + (last.ok() ? "" : "; last answer " + last.ToString()));
}

RequestSender::RequestSender(Runtime& runtime, RpcClient& rpc, ClientOptions options, Random random)
    : runtime_(runtime),
      rpc_(rpc),
      options_(std::move(options)),
      random_(random),
      regions_(runtime, rpc, options_.stores, options_.attempt_timeout, options_.attempt_timeout_max) {
  ORRERY_ASSERT(options_.Validate().ok());
}

Backoff RequestSender::NewBackoff() {
  return Backoff(options_.backoff_min, options_.backoff_max, random_.Split("backoff").Split(++operations_));
}

void RequestSender::Pause(Backoff& backoff, Deadline deadline) {
  runtime_.scheduler.SleepUntil(deadline.Earlier(Deadline::After(runtime_.clock.Now(), backoff.Next())).at());
}

Result<RequestSender::Route> RequestSender::Locate(const KeyPlace& place, Deadline deadline) {
  Backoff backoff = NewBackoff();
  Status found;
  while (true) {
    if (Route route = regions_.known().Find(place)) return route;
    if (deadline.PassedAt(runtime_.clock.Now())) return DeadlinePassed(found);
    found = regions_.Find(place, deadline);
    if (IsAccessDenied(found)) return found;
    if (!found.ok()) Pause(backoff, deadline);
  }
}

SendOutcome RequestSender::SendToPlace(const KeyPlace& place, const Request& request, Deadline deadline) {
  return Retry(
      request.method, [&](SendOutcome& outcome) { return TryPlace(place, request, deadline, outcome); }, deadline);
}

SendOutcome RequestSender::SendToRegion(const Route& route, const Request& request, Deadline deadline) {
  ORRERY_ASSERT(route != nullptr);
  const std::pair key(deadline.at(), request.method.number());
  const auto earlier = unanswered_.extract(key);
  const auto step = [&](SendOutcome& outcome) {
    if (!earlier.empty()) outcome.timeouts = std::max(outcome.timeouts, earlier.mapped());
    return TryRegion(route, request, deadline, outcome);
  };
  SendOutcome outcome = Retry(request.method, step, deadline);
  if (outcome.status.code() == StatusCode::kEpochNotMatch && outcome.timeouts > 0) {
    unanswered_.erase(unanswered_.begin(), unanswered_.lower_bound({runtime_.clock.Now(), 0}));
    unanswered_[key] = outcome.timeouts;
  }
  return outcome;
}

SendOutcome RequestSender::SendToFirstRegion(RpcMethod method, const Bytes& request, Deadline deadline) {
  const auto encode = [&request](const Attempt&) { return std::optional(request); };
  const auto step = [&](SendOutcome& outcome) {
    Router& router = regions_.router();
    const std::optional<Failure> failure =
        Call(router, router.Target(), {.method = method, .encode = encode}, request, deadline, outcome);
    if (!failure) return Next::kDone;
    if (failure->unreachable) {
      router.Miss(failure->store);
      return Next::kRetryLater;
    }
    const Next next = Redirect(router, *failure);
    if (failure->code == StatusCode::kNotMember && router.AskedAll())
      LearnFirstRegion(regions_, failure->store, deadline);
    return next;
  };
  return Retry(method, step, deadline);
}

SendOutcome RequestSender::Retry(RpcMethod method, FunctionRef<Next(SendOutcome&)> step, Deadline deadline) {
  SendOutcome outcome;
  Backoff backoff = NewBackoff();
  while (!deadline.PassedAt(runtime_.clock.Now())) {
    const Next next = step(outcome);
    if (next == Next::kDone) return outcome;
    const StoreId busy = std::exchange(outcome.busy_store, StoreId());
    if (next == Next::kRetryNow) continue;
    if (!busy.valid()) {
      Pause(backoff, deadline);
    } else if (refused_[{busy, method.number()}].WaitUntil(
                   deadline.Earlier(Deadline::After(runtime_.clock.Now(), backoff.Next())))) {
      ORRERY_PROBE(runtime_.probes, "client.busy_store_has_room");
    }
  }
  outcome.status = DeadlinePassed(outcome.status);
  if (outcome.may_have_effect()) {
    outcome.status = Status(StatusCode::kUnknownOutcome, std::string(outcome.status.message()));
  }
  return outcome;
}

/// Waits no longer than an attempt, because the leader may change meanwhile, and for at most half the time that is
/// left: under overload the turn then goes to requests that can still be answered in time.
bool RequestSender::AwaitWindow(StoreId store, size_t bytes, Deadline deadline, SendWindows::Slot& slot) {
  const Instant now = runtime_.clock.Now();
  Duration patience = options_.attempt_timeout;
  if (!deadline.never()) patience = std::min(patience, (deadline.at() - now) / 2);
  return rpc_.windows().Take(NodeIdOf(store), bytes, Deadline::After(now, patience), slot);
}

/// Sends one attempt and records in `outcome` what it may have done. nullopt: its answer settles the request.
std::optional<RequestSender::Failure> RequestSender::Call(Router& router, StoreId store, const Request& request,
                                                          const Bytes& bytes, Deadline deadline, SendOutcome& outcome) {
  SendWindows::Slot slot;
  if (rpc_.windows().IsLarge(bytes.size()) && !AwaitWindow(store, bytes.size(), deadline, slot)) {
    ORRERY_PROBE(runtime_.probes, "client.window_full");
    if (!outcome.may_have_effect()) {  // Else the last answer says why the outcome is unknown.
      outcome.status = Status(StatusCode::kBusy, "too many large requests of this process are under way to store " +
                                                     std::to_string(store.value()));
    }
    return Failure{.store = store, .code = StatusCode::kBusy, .detail = {}, .in_response = false, .was_sent = false};
  }
  const Duration patience = std::max(request.patience, options_.AttemptTimeout(outcome.timeouts, bytes.size()));
  const Deadline attempt = deadline.Earlier(Deadline::After(runtime_.clock.Now(), patience));
  ORRERY_LOG(runtime_.log, LogLevel::kDebug, "client", "send {}", RequestText(request.method, store, bytes));
  RpcReply reply = rpc_.CallForReply(Endpoint{NodeIdOf(store)}, request.method, bytes, attempt);
  ORRERY_LOG(runtime_.log, LogLevel::kDebug, "client", "done {} -> {}", RequestText(request.method, store, bytes),
             ReplyText(request.method, reply));
  if (attempt.PassedAt(runtime_.clock.Now())) ++outcome.timeouts;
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
    waiting->second.NotifyOne();
  }
  if (IsFinal(code)) {
    router.Confirm(store);
    outcome.payload = std::move(reply.payload);
    return std::nullopt;
  }
  ORRERY_LOG(runtime_.log, LogLevel::kDebug, "client", "{} to store {}: {}", NameOf(request.method), store.value(),
             outcome.status.ToString());
  ++outcome.failures;
  if (!reply.status.ok()) ++outcome.rpc_failures;
  if (code == StatusCode::kUnknownOutcome) outcome.maybe_applied = true;
  (code == StatusCode::kEpochNotMatch ? outcome.may_fit_again : outcome.may_be_copied) |= reply.answered;
  return Failure{.store = store,
                 .code = code,
                 .detail = std::move(detail),
                 .in_response = reply.status.ok(),
                 .unreachable = !reply.answered && code != StatusCode::kBusy};
}

/// Takes over what a failure says about where to send next.
RequestSender::Next RequestSender::Redirect(Router& router, const Failure& failure) {
  if (!failure.was_sent) return Next::kRetryLater;
  const std::optional<ErrorDetail>& detail = failure.detail;
  if (failure.code == StatusCode::kEpochNotMatch) {
    return detail && regions_.known().Learn(detail->regions) ? Next::kRetryNow : Next::kRetryLater;
  }
  failure.code == StatusCode::kBusy ? router.Delay(failure.store) : router.Reject(failure.store, detail);
  if (detail && detail->leader_store.valid() && router.Target() == detail->leader_store) {
    ORRERY_PROBE(runtime_.probes, "client.followed_hint");
    return Next::kRetryNow;
  }
  return Next::kRetryLater;
}

/// Evicting a route costs such a request one lookup, so one round of the members without an answer is enough.
RequestSender::Next RequestSender::TryPlace(const KeyPlace& place, const Request& request, Deadline deadline,
                                            SendOutcome& outcome) {
  const Route route = regions_.known().Find(place);
  if (route == nullptr) {
    const Status found = regions_.Find(place, deadline);
    if (found.ok()) return Next::kRetryNow;
    outcome.status = found;
    return IsAccessDenied(found) ? Next::kDone : Next::kRetryLater;
  }
  const StoreId store = route->router.Target();
  const std::optional<Bytes> bytes = request.encode({route->region, store, outcome.failures > 0});
  if (!bytes) {
    outcome.may_fit_again = false;
    outcome.status = Status(StatusCode::kEpochNotMatch, ToString(route->region) + " does not hold all of the keys");
    return Next::kDone;
  }
  const std::optional<Failure> failure = Call(route->router, store, request, *bytes, deadline, outcome);
  if (!failure) return Next::kDone;
  if (Redirect(route->router, *failure) == Next::kRetryNow) return Next::kRetryNow;
  // A store that no longer has the region, or has another version of it, cannot say who holds its keys now.
  const bool moved = failure->code == StatusCode::kNotMember || failure->code == StatusCode::kEpochNotMatch;
  // All members may have been replaced since, and not even know the region any more.
  if (moved || route->router.AskedAll()) {
    if (!moved) ORRERY_PROBE(runtime_.probes, "client.no_member_serves");
    regions_.known().Forget(*route);
    regions_.AskAnother();  // The store that told of this route may know no better now.
  }
  return Next::kRetryLater;
}

/// Evicting a route ends such a request, so it stays while members answer, and for two rounds while they do not.
RequestSender::Next RequestSender::TryRegion(const Route& route, const Request& request, Deadline deadline,
                                             SendOutcome& outcome) {
  const StoreId store = route->router.Target();
  const std::optional<Bytes> bytes = request.encode({route->region, store, outcome.failures > 0});
  if (!bytes) return LeaveRegion(route, outcome);
  const std::optional<Failure> failure = Call(route->router, store, request, *bytes, deadline, outcome);
  if (!failure) return Next::kDone;
  if (!failure->in_response) {
    const Next next = Redirect(route->router, *failure);
    if (outcome.rpc_failures < 2 * route->region.members.size()) return next;
    regions_.AskAnother();  // All members may have been replaced since.
    return LeaveRegion(route, outcome);
  }
  // A member that knows its leader shows that the region is still there, though the leader may be slow.
  // If it does not give the address, as stores up to 0.2.0 do not, only a new lookup may make the leader reachable.
  if (failure->detail && !failure->detail->leader_address.empty()) outcome.rpc_failures = 0;
  switch (failure->code) {
    case StatusCode::kNotLeader:
    case StatusCode::kUnavailable:
    case StatusCode::kBusy: return Redirect(route->router, *failure);
    case StatusCode::kEpochNotMatch:
      regions_.known().Learn(failure->detail->regions);
      return LeaveRegion(route, outcome);
    case StatusCode::kNotMember:
    case StatusCode::kWrongTarget: regions_.AskAnother(); return LeaveRegion(route, outcome);
    default: return Next::kRetryLater;
  }
}

/// Evicts the route, unless a newer one has taken its place, and ends the request.
RequestSender::Next RequestSender::LeaveRegion(const Route& route, SendOutcome& outcome) {
  if (regions_.known().Find(KeyPlace{.row_key = route->region.begin}) == route) regions_.known().Forget(*route);
  outcome.status = Status(StatusCode::kEpochNotMatch, ToString(route->region) + " is another one now");
  return Next::kDone;
}

}  // namespace orrery
