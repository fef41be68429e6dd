#include "client/kv_client.h"

#include <algorithm>

#include "runtime/base/probe.h"
#include "runtime/clock.h"
#include "runtime/fiber/scheduler.h"
#include "runtime/network.h"
#include "runtime/rpc/rpc_client.h"
#include "runtime/runtime.h"

namespace orrery {
namespace {

/// A session is given up long before regions forget it: at ten minutes.
constexpr Duration kSessionAge = minutes(5);

/// True if the answer settles the request: another attempt would say the same.
bool IsFinal(StatusCode code) {
  return !IsRetryable(code) && code != StatusCode::kUnknownOutcome;
}

std::optional<ErrorDetail> DetailOf(ByteView payload) {
  if (payload.empty()) return std::nullopt;
  Result<ErrorDetail> detail = Decode<ErrorDetail>(payload);
  return detail.ok() ? std::optional(*std::move(detail)) : std::nullopt;
}

Status DeadlinePassed(bool maybe_applied, const Status& last) {
  std::string why = "deadline passed";
  if (!last.ok()) why += "; last answer " + last.ToString();
  return Status(maybe_applied ? StatusCode::kUnknownOutcome : StatusCode::kTimeout, std::move(why));
}

}  // namespace

KvClient::KvClient(Runtime& runtime, RpcClient& rpc, ClientOptions options)
    : runtime_(runtime),
      rpc_(rpc),
      random_(runtime.random.Split("kv-client").Split(rpc.NextUser())),
      options_(std::move(options)),
      regions_(runtime, rpc, options_.stores, options_.attempt_timeout, options_.attempt_timeout_max) {
  ORRERY_ASSERT(options_.Validate().ok());
}

KvClient::~KvClient() = default;

Backoff KvClient::NewBackoff() {
  return Backoff(options_.backoff_min, options_.backoff_max, random_.Split("backoff").Split(++operations_));
}

void KvClient::Pause(Backoff& backoff, Deadline deadline) {
  runtime_.scheduler.SleepUntil(deadline.Earlier(Deadline::After(runtime_.clock.Now(), backoff.Next())).at());
}

bool KvClient::GaveUp(Outcome& outcome, Deadline deadline) {
  if (!deadline.PassedAt(runtime_.clock.Now())) return false;
  if (outcome.may_be_copied && !outcome.maybe_applied) ORRERY_PROBE(runtime_.probes, "client.refusal_may_be_copied");
  outcome.status = DeadlinePassed(outcome.may_have_effect(), outcome.status);
  return true;
}

/// Asks one store, and notes what its answer says about where to ask next.
KvClient::Next KvClient::Attempt(Router& router, const Question& question, const Bytes& request, Deadline deadline,
                                 Outcome& outcome) {
  const StoreId target = router.Target();
  const Duration patience = std::max(question.patience, options_.AttemptTimeout(outcome.timeouts, request.size()));
  const Deadline attempt = deadline.Earlier(Deadline::After(runtime_.clock.Now(), patience));
  RpcReply reply = rpc_.CallForReply(Endpoint{NodeIdOf(target)}, question.method, request, attempt);
  if (attempt.PassedAt(runtime_.clock.Now())) ++outcome.timeouts;
  outcome.status = reply.status;
  std::optional<ErrorDetail> detail;
  if (!reply.status.ok()) {
    detail = DetailOf(reply.payload);
  } else if (question.refusal_in) {
    if (std::optional<RegionRefusal> refusal = (*question.refusal_in)(reply.payload)) {
      outcome.status = std::move(refusal->status);
      detail = std::move(refusal->detail);
    }
  }
  const StatusCode code = outcome.status.code();
  if (outcome.status.ok() || IsFinal(code)) {
    router.Confirm(target);
    outcome.payload = std::move(reply.payload);
    return Next::kDone;
  }
  if (code == StatusCode::kUnknownOutcome) outcome.maybe_applied = true;
  const bool moved = code == StatusCode::kEpochNotMatch;
  (moved ? outcome.may_fit_again : outcome.may_be_copied) |= reply.answered;
  if (moved) {
    return detail && regions_.known().Learn(detail->regions) ? Next::kAskAtOnce : Next::kAskLater;
  }
  code == StatusCode::kBusy ? router.Delay(target) : router.Reject(target, detail);
  if (detail && detail->leader_store.valid() && router.Target() == detail->leader_store) {
    ORRERY_PROBE(runtime_.probes, "client.followed_hint");
    return Next::kAskAtOnce;
  }
  return Next::kAskLater;
}

KvClient::Outcome KvClient::AskLeader(KvMethod method, const Bytes& request, Deadline deadline) {
  Outcome outcome;
  Backoff backoff = NewBackoff();
  while (!GaveUp(outcome, deadline)) {
    const Next next = Attempt(regions_.router(), Question{.method = method}, request, deadline, outcome);
    if (next == Next::kDone) break;
    if (next == Next::kAskLater) Pause(backoff, deadline);
  }
  return outcome;
}

KvClient::Outcome KvClient::AskRegion(const KeyPlace& place, const Question& question, RequestFor request_for,
                                      Deadline deadline) {
  Outcome outcome;
  Backoff backoff = NewBackoff();
  while (!GaveUp(outcome, deadline)) {
    const std::shared_ptr<RegionCache::Route> route = regions_.known().Find(place);
    if (route == nullptr) {
      const Status found = regions_.Find(place, deadline);
      if (found.ok()) continue;
      outcome.status = found;
      Pause(backoff, deadline);
      continue;
    }
    const std::optional<Bytes> request = request_for(route->region);
    if (!request) {
      outcome.may_fit_again = false;
      outcome.status = Status(StatusCode::kEpochNotMatch, ToString(route->region) + " does not hold all of the keys");
      return outcome;
    }
    const Next next = Attempt(route->router, question, *request, deadline, outcome);
    if (next == Next::kDone) return outcome;
    if (next == Next::kAskAtOnce) continue;
    // Who knows the region no more, or as another one, cannot say who holds its keys now.
    const bool moved =
        outcome.status.code() == StatusCode::kNotMember || outcome.status.code() == StatusCode::kEpochNotMatch;
    // All members may have been replaced since, and not even know the region any more.
    if (moved || route->router.AskedAll()) {
      if (!moved) ORRERY_PROBE(runtime_.probes, "client.no_member_serves");
      regions_.known().Forget(*route);
      // Who told of it may hear as little of its members as they of the region: another store is asked next.
      regions_.AskAnother();
    }
    Pause(backoff, deadline);
  }
  return outcome;
}

Result<std::shared_ptr<RegionCache::Route>> KvClient::Locate(const Bytes& row_key, Deadline deadline) {
  Backoff backoff = NewBackoff();
  while (true) {
    if (std::shared_ptr<RegionCache::Route> route = regions_.known().Find(KeyPlace{.row_key = row_key})) return route;
    const Status found = regions_.Find(KeyPlace{.row_key = row_key}, deadline);
    if (!found.ok()) Pause(backoff, deadline);
    if (deadline.PassedAt(runtime_.clock.Now())) return DeadlinePassed(false, found);
  }
}

Result<std::vector<KnownRegion>> KvClient::Regions(Bytes begin, Bytes end, Deadline deadline) {
  // What one store knows may be old, and so may be what this client does.
  for (const StoreId store : std::vector<StoreId>(regions_.router().stores())) {
    regions_.Ask(store, RegionsRequest{.begin = begin, .end = end}, deadline).IgnoreError();  // Another may answer.
  }
  std::vector<KnownRegion> regions;
  while (end.empty() || begin < end) {
    ORRERY_ASSIGN_OR_RETURN(const std::shared_ptr<RegionCache::Route> route, Locate(begin, deadline));
    regions.push_back(KnownRegion{.region = route->region, .leader = route->router.Target()});
    if (route->region.end.empty()) break;
    begin = route->region.end;
  }
  return regions;
}

/// The session for a new write of this row. Regions forget one that is older than ten minutes, by their own clocks: so
/// it begins at the time that a store has just told.
Result<std::shared_ptr<Session>> KvClient::AwaitRoom(const Bytes& row_key, Deadline deadline) {
  const auto outdated = [this] {
    return session_ == nullptr || runtime_.clock.Now() - session_->began() > kSessionAge;
  };
  Backoff backoff = NewBackoff();
  while (true) {
    if (outdated()) {
      const Status told = regions_.Find(KeyPlace{.row_key = row_key}, deadline);
      if (!told.ok()) {
        Pause(backoff, deadline);  // First: an attempt that comes too late has nothing to tell.
        if (deadline.PassedAt(runtime_.clock.Now())) return DeadlinePassed(false, told);
        continue;
      }
    }
    const Instant now = runtime_.clock.Now();
    if (outdated()) {
      const WriteSession name{.opened_ms = regions_.clock_ms(),
                              .random = random_.Split("session").Split(++sessions_).key()};
      session_ = std::make_shared<Session>(name, now, options_.session_window);
    }
    if (session_->HasRoom()) return session_;
    ORRERY_PROBE(runtime_.probes, "client.session_window_full");
    if (!room_.WaitUntil(deadline)) {
      return Status(StatusCode::kTimeout, "too many writes await answers; nothing was sent");
    }
  }
}

Result<Bytes> KvClient::Read(KvMethod method, const Bytes& request, Deadline deadline) {
  // Programs written against 6e614ba ask for the members without naming a region.
  const bool lacks_region = method == KvMethod::kMembers && request.empty();
  Outcome outcome =
      AskLeader(method, lacks_region ? Encode(ChecksumRequest{.region = kFirstRegion}) : request, deadline);
  ORRERY_RETURN_IF_ERROR(ReadStatus(outcome.status));
  return std::move(outcome.payload);
}

Status KvClient::Change(KvMethod method, const Bytes& request, Deadline deadline) {
  return AskLeader(method, request, deadline).status;
}

Status KvClient::ChangeAt(const Bytes& row_key, KvMethod method, FunctionRef<Bytes(const Region&)> request_for,
                          Deadline deadline) {
  return AskRegion(
             KeyPlace{.row_key = row_key}, Question{.method = method},
             [&](const Region& region) -> std::optional<Bytes> { return request_for(region); }, deadline)
      .status;
}

}  // namespace orrery
