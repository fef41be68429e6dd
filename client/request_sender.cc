#include "client/request_sender.h"

#include <algorithm>

#include "api/access/access_denied.h"
#include "api/keys/keys.h"
#include "runtime/base/probe.h"
#include "runtime/clock.h"
#include "runtime/fiber/retry.h"
#include "runtime/runtime.h"

namespace orrery {
namespace {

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

RequestSender::RequestSender(Runtime& runtime, RpcClient& rpc, ClientOptions options, Random random)
    : runtime_(runtime),
      caller_(runtime, rpc, options, random),
      regions_(runtime, rpc, options.stores, options.attempt_timeout, options.attempt_timeout_max) {
  ORRERY_ASSERT(options.Validate().ok());
}

Result<RequestSender::Route> RequestSender::Locate(const KeyPlace& place, Deadline deadline) {
  if (Route route = regions_.known().Find(place)) return route;
  Route route;
  ORRERY_RETURN_IF_ERROR(Retry(runtime_, NewBackoff(), deadline, [&]() -> NextTry {
    const Status found = regions_.known().Find(place) != nullptr ? Status::Ok() : regions_.Find(place, deadline);
    route = regions_.known().Find(place);
    if (route != nullptr) return Status::Ok();
    return IsAccessDenied(found) ? found : NextTry::Later(DeadlinePassed(found));
  }));
  return route;
}

SendOutcome RequestSender::SendToPlace(const KeyPlace& place, const Request& request, Deadline deadline) {
  return caller_.Send({request.method}, deadline,
                      [&](SendOutcome& outcome) { return TryPlace(place, request, deadline, outcome); });
}

SendOutcome RequestSender::SendToRegion(const Route& route, const Request& request, Deadline deadline) {
  ORRERY_ASSERT(route != nullptr);
  const std::pair key(deadline.at(), request.method.number());
  const auto earlier = unanswered_.extract(key);
  const auto step = [&](SendOutcome& outcome) {
    if (!earlier.empty()) outcome.timeouts = std::max(outcome.timeouts, earlier.mapped());
    return TryRegion(route, request, deadline, outcome);
  };
  SendOutcome outcome = caller_.Send({request.method}, deadline, step);
  if (outcome.status.code() == StatusCode::kEpochNotMatch && outcome.timeouts > 0) {
    unanswered_.erase(unanswered_.begin(), unanswered_.lower_bound({runtime_.clock.Now(), 0}));
    unanswered_[key] = outcome.timeouts;
  }
  return outcome;
}

SendOutcome RequestSender::SendToFirstRegion(RpcMethod method, const Bytes& request, Deadline deadline) {
  return caller_.Send({method}, deadline, [&](SendOutcome& outcome) {
    Router& router = regions_.router();
    const StoreId asked = router.Target();
    const Next next = caller_.TryLeader(router, {method, request}, deadline, outcome);
    if (outcome.status.code() == StatusCode::kNotMember && router.AskedAll())
      LearnFirstRegion(regions_, asked, deadline);
    return next;
  });
}

/// Makes one attempt at the member that is believed to lead, and counts it in the route if it is not answered. The
/// count outlasts the request, because one with a short deadline makes too few attempts to find a route stale.
std::optional<Caller::Failure> RequestSender::Call(RegionCache::Route& route, const Request& request,
                                                   const Bytes& bytes, Deadline deadline, SendOutcome& outcome) {
  const StoreId store = route.router.Target();
  std::optional<Caller::Failure> failure = caller_.Attempt(
      store,
      {.method = request.method, .bytes = bytes, .timeout_min = request.patience, .refusal_in = request.refusal_in},
      deadline, outcome);
  if (!failure) route.router.Confirm(store);
  // A member that knows its leader shows that the region is still there, though the leader may be slow.
  // If it does not give the address, as stores up to 0.2.0 do not, only a new lookup may make the leader reachable.
  if (!failure || (failure->detail && !failure->detail->leader_address.empty())) {
    route.unanswered = 0;
  } else if (!failure->in_response && failure->code != StatusCode::kBusy && route.router.Target() == store) {
    ++route.unanswered;  // Of concurrent attempts only the first counts, because the router moves on after it.
  }
  return failure;
}

/// Takes over what a failure says about where to send next.
RequestSender::Next RequestSender::Redirect(Router& router, const Caller::Failure& failure) {
  if (failure.code != StatusCode::kEpochNotMatch) return caller_.Redirect(router, failure);
  return failure.detail && regions_.known().Learn(failure.detail->regions) ? Next::kUseNewRoute : Next::kLookUpRoute;
}

/// Evicting a route costs such a request one lookup, so one round of the members without an answer is enough.
RequestSender::Next RequestSender::TryPlace(const KeyPlace& place, const Request& request, Deadline deadline,
                                            SendOutcome& outcome) {
  const Route route = regions_.known().Find(place);
  if (route == nullptr) {
    const Status found = regions_.Find(place, deadline);
    if (found.ok()) return Next::kUseNewRoute;
    outcome.status = found;
    return IsAccessDenied(found) ? Next::kDone : Next::kLookUpRoute;
  }
  const StoreId store = route->router.Target();
  const std::optional<Bytes> bytes = request.encode({route->region, store, outcome.failures > 0});
  if (!bytes) {
    outcome.may_fit_again = false;
    outcome.status = Status(StatusCode::kEpochNotMatch, ToString(route->region) + " does not hold all of the keys");
    return Next::kDone;
  }
  const std::optional<Caller::Failure> failure = Call(*route, request, *bytes, deadline, outcome);
  if (!failure) return Next::kDone;
  const Next next = Redirect(route->router, *failure);
  if (next == Next::kFollowHint || next == Next::kUseNewRoute) return next;
  // A store that no longer has the region, or has another version of it, cannot say who holds its keys now.
  const bool moved = failure->code == StatusCode::kNotMember || failure->code == StatusCode::kEpochNotMatch;
  // All members may have been replaced since, and not even know the region any more.
  if (!moved && !route->router.AskedAll()) return next;
  if (!moved) ORRERY_PROBE(runtime_.probes, "client.no_member_serves");
  regions_.known().Forget(*route);
  regions_.AskAnother();  // The store that told of this route may know no better now.
  return Next::kLookUpRoute;
}

/// A request for one region fails when its cached route is evicted. So the route is kept while members answer, and
/// evicted after two unanswered attempts for each member. An attempt may take seconds, so once every voter has been
/// silent, the route is also looked up after each attempt. The request leaves it as soon as a newer one is known.
RequestSender::Next RequestSender::TryRegion(const Route& route, const Request& request, Deadline deadline,
                                             SendOutcome& outcome) {
  const StoreId store = route->router.Target();
  const std::optional<Bytes> bytes = request.encode({route->region, store, outcome.failures > 0});
  if (!bytes) {
    const Next next = LeaveRegion(route, outcome);
    // A member has named a leader that joined later. That store knows the new members, even if no other in reach does.
    if (route->region.MemberOn(store) == nullptr) regions_.router().Confirm(store);
    return next;
  }
  const size_t unanswered_before = route->unanswered;
  const std::optional<Caller::Failure> failure = Call(*route, request, *bytes, deadline, outcome);
  if (!failure) return Next::kDone;
  if (!failure->in_response) {
    const Next next = Redirect(route->router, *failure);
    // All members may have been replaced since.
    if (route->unanswered >= 2 * route->region.members.size()) return LeaveRegion(route, outcome);
    const KeyPlace begin{.row_key = route->region.begin};
    const bool is_suspect = route->unanswered > unanswered_before && route->unanswered >= route->router.stores().size();
    if (is_suspect && !deadline.PassedAt(runtime_.clock.Now())) regions_.Find(begin, deadline).IgnoreError();
    const Route known = regions_.known().Find(begin);
    if (known == nullptr || known->region.epoch == route->region.epoch) return next;
    ORRERY_PROBE(runtime_.probes, "client.silent_route_replaced");
    return LeaveRegion(route, outcome);
  }
  switch (failure->code) {
    case StatusCode::kNotLeader:
    case StatusCode::kUnavailable:
    case StatusCode::kBusy: return Redirect(route->router, *failure);
    case StatusCode::kEpochNotMatch:
      regions_.known().Learn(failure->detail->regions);
      return LeaveRegion(route, outcome);
    case StatusCode::kNotMember:
    case StatusCode::kWrongTarget: return LeaveRegion(route, outcome);
    default: return Next::kAwaitLeader;
  }
}

/// Evicts the route, unless a newer one has taken its place, and ends the request. The store that told of an evicted
/// route may be cut off from the others and tell the same again, so the next lookup goes to another.
RequestSender::Next RequestSender::LeaveRegion(const Route& route, SendOutcome& outcome) {
  if (regions_.known().Find(KeyPlace{.row_key = route->region.begin}) == route) {
    regions_.known().Forget(*route);
    regions_.AskAnother();
  }
  outcome.status = Status(StatusCode::kEpochNotMatch, ToString(route->region) + " is another one now");
  return Next::kDone;
}

}  // namespace orrery
