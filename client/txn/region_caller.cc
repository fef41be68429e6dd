#include "client/txn/region_caller.h"

#include <iterator>

#include "api/keys.h"
#include "runtime/base/probe.h"
#include "runtime/clock.h"
#include "runtime/fiber/long_work.h"
#include "runtime/fiber/scheduler.h"
#include "runtime/fiber/task_group.h"
#include "runtime/network.h"
#include "runtime/rpc/rpc_client.h"
#include "runtime/runtime.h"

namespace orrery {
namespace {

constexpr Keyspace kKeyspace;
constexpr size_t kRoutesSearchedPerUnit = 64;

Status TimedOut(const Status& last) {
  return Status(StatusCode::kTimeout, "deadline passed" + (last.ok() ? "" : "; last answer " + last.ToString()));
}

void Name(const Region& region, const RegionMember& member, kvrpcpb::Context& context) {
  context.set_region_id(region.id.value());
  context.mutable_region_epoch()->set_version(region.epoch.version);
  context.mutable_region_epoch()->set_conf_ver(region.epoch.conf_version);
  context.mutable_peer()->set_id(member.peer.value());
  context.mutable_peer()->set_store_id(member.life.store.value());
}

}  // namespace

Bytes TxnRow(ByteView user_key) {
  return RowKey(KeyMode::kTransactional, kKeyspace, user_key);
}

std::optional<Bytes> UserKeyAt(const Bytes& border) {
  if (border <= TxnRow("")) return std::nullopt;
  Result<RowKeyParts> parts = ParseRowKey(border);
  if (!parts.ok() || parts->mode != KeyMode::kTransactional || parts->keyspace != kKeyspace) return std::nullopt;
  return std::move(parts->user_key);
}

RegionCaller::RegionCaller(Runtime& runtime, RpcClient& rpc, ClientOptions options)
    : runtime_(runtime),
      rpc_(rpc),
      random_(runtime.random.Split("region-caller").Split(rpc.NextUser())),
      options_(std::move(options)),
      regions_(runtime, rpc, options_.stores, options_.attempt_timeout, options_.attempt_timeout_max) {
  ORRERY_ASSERT(options_.Validate().ok());
}

Backoff RegionCaller::NewBackoff() {
  return Backoff(options_.backoff_min, options_.backoff_max, random_.Split("backoff").Split(++operations_));
}

void RegionCaller::Pause(Backoff& backoff, Deadline deadline) {
  runtime_.scheduler.SleepUntil(deadline.Earlier(Deadline::After(runtime_.clock.Now(), backoff.Next())).at());
}

Result<RegionCaller::Route> RegionCaller::Locate(const KeyPlace& place, Deadline deadline) {
  Backoff backoff = NewBackoff();
  Status found;
  while (true) {
    if (Route route = regions_.known().Find(place)) return route;
    if (deadline.PassedAt(runtime_.clock.Now())) return TimedOut(found);
    found = regions_.Find(place, deadline);
    if (!found.ok()) Pause(backoff, deadline);
  }
}

RegionCaller::Next RegionCaller::React(RegionCache::Route& route, StoreId target, const RegionRefusal& refusal) {
  switch (refusal.status.code()) {
    case StatusCode::kNotLeader:
      route.router.Reject(target, refusal.detail);
      return route.router.Target() == refusal.detail.leader_store ? Next::kAskAtOnce : Next::kAskLater;
    case StatusCode::kEpochNotMatch: regions_.known().Learn(refusal.detail.regions); return Next::kMoved;
    case StatusCode::kNotMember:
    case StatusCode::kWrongTarget:
      // Whoever had told of this region may know no better now.
      regions_.AskAnother();
      return Next::kMoved;
    case StatusCode::kBusy: route.router.Delay(target); return Next::kAskLater;
    default: return Next::kAskLater;
  }
}

/// True: a copy of this request has left, or will.
bool RegionCaller::Repeat(StoreId target, StoreMethod method, const Bytes& request) {
  const auto send = [this](StoreId to, StoreMethod what, const Bytes& bytes) {
    const Deadline deadline = Deadline::After(runtime_.clock.Now(), options_.attempt_timeout);
    rpc_.CallThen(Endpoint{NodeIdOf(to)}, what, bytes, deadline, [](const RpcReply&) {});
  };
  // Legal: the network may deliver whatever was sent again, soon or late.
  const bool twice = runtime_.probes.Buggify("client.txn.sent_twice", 0.05);
  if (twice) send(target, method, request);
  if (!runtime_.probes.Buggify("client.txn.old_request", 0.05)) return twice;
  if (old_.target.valid()) send(old_.target, old_.method, old_.request);
  old_ = {.target = target, .method = method, .request = request};
  return true;
}

Status RegionCaller::AskLeader(const Call& call, const Route& route, Deadline deadline, bool* maybe_done) {
  Backoff backoff = NewBackoff();
  Status last;
  size_t silences = 0;
  size_t timeouts = 0;
  while (!deadline.PassedAt(runtime_.clock.Now())) {
    const StoreId target = route->router.Target();
    const RegionMember* member = route->region.MemberOn(target);
    Next next = Next::kMoved;
    if (member != nullptr) {
      Name(route->region, *member, call.context);
      const Duration timeout = options_.AttemptTimeout(timeouts, call.request.ByteSizeLong());
      const Deadline attempt = deadline.Earlier(Deadline::After(runtime_.clock.Now(), timeout));
      const Bytes request = call.request.SerializeAsString();
      // The copy counts also where the request itself does not get out of this process.
      if (Repeat(target, call.method, request) && maybe_done != nullptr) *maybe_done = true;
      const RpcReply reply = rpc_.CallForReply(Endpoint{NodeIdOf(target)}, call.method, request, attempt);
      last = reply.status;
      if (attempt.PassedAt(runtime_.clock.Now())) ++timeouts;
      if (last.ok()) {
        if (!call.response.ParseFromString(reply.payload)) {
          return Status(StatusCode::kCorruption, "store " + ToString(target) + " sent a malformed answer");
        }
        const errorpb::Error* error = call.region_error();
        if (error == nullptr) {
          route->router.Confirm(target);
          if (maybe_done != nullptr) *maybe_done = false;
          return Status::Ok();
        }
        const RegionRefusal refusal = RefusalOf(*error);
        last = refusal.status;
        if (last.code() == StatusCode::kTooLarge) return last;
        next = React(*route, target, refusal);
      } else {
        if (!IsRetryable(last.code()) && last.code() != StatusCode::kUnknownOutcome) return last;
        last.code() == StatusCode::kBusy ? route->router.Delay(target) : route->router.Reject(target, std::nullopt);
        // All members may have been replaced since. Another store than the one that had told of them may know.
        next = ++silences >= 2 * route->region.members.size() ? Next::kMoved : Next::kAskLater;
        if (next == Next::kMoved) regions_.AskAnother();
      }
      call.context.set_is_retry_request(true);
      // A store refused it, but the network may deliver a copy of it later, to one that leads by then.
      if (maybe_done != nullptr && (reply.answered || last.code() == StatusCode::kUnknownOutcome)) *maybe_done = true;
    }
    if (next == Next::kMoved) {
      if (regions_.known().Find(KeyPlace{.row_key = route->region.begin}) == route) regions_.known().Forget(*route);
      return Status(StatusCode::kEpochNotMatch, ToString(route->region) + " is another one now");
    }
    if (next == Next::kAskLater) Pause(backoff, deadline);
  }
  return TimedOut(last);
}

/// Moves the keys into the pieces.
Result<std::vector<RegionCaller::Piece>> RegionCaller::Cut(std::vector<Bytes>& keys, Keyspace keyspace,
                                                           Deadline deadline) {
  std::vector<Piece> pieces;
  for (Bytes& key : keys) {
    YieldAfterWork(WorkOfBytes(key.size()) + pieces.size() / kRoutesSearchedPerUnit);
    const Bytes row = RowKey(KeyMode::kTransactional, keyspace, key);
    const auto holds = [&row](const Piece& piece) { return piece.route->region.Contains(row); };
    auto piece = std::find_if(pieces.rbegin(), pieces.rend(), holds);  // Keys mostly come in order.
    if (piece == pieces.rend()) {
      ORRERY_ASSIGN_OR_RETURN(Route route, Locate(KeyPlace{.row_key = row}, deadline));
      pieces.push_back(Piece{.route = std::move(route)});
      piece = pieces.rbegin();
    }
    if (piece->requests.empty() || piece->requests.back().size() == kRequestKeysMax ||
        piece->last_request_bytes >= kRequestBytesMax) {
      piece->requests.emplace_back();
      piece->last_request_bytes = 0;
    }
    piece->last_request_bytes += key.size();
    piece->requests.back().push_back(std::move(key));
  }
  return pieces;
}

Status RegionCaller::ForEachRegion(std::vector<Bytes> keys, AskPiece ask, Deadline deadline, Keyspace keyspace) {
  Backoff backoff = NewBackoff();
  const auto ask_in_order = [&ask](Piece& piece) {
    for (std::vector<Bytes>& request : piece.requests) {
      ORRERY_RETURN_IF_ERROR(ask(piece.route, request));
      request = std::vector<Bytes>();
    }
    return Status::Ok();
  };
  while (!keys.empty()) {
    ORRERY_ASSIGN_OR_RETURN(std::vector<Piece> pieces, Cut(keys, keyspace, deadline));
    std::vector<Status> outcomes(pieces.size());
    if (pieces.size() == 1) {
      outcomes[0] = ask_in_order(pieces[0]);
    } else {
      TaskGroup asking(runtime_.domain, "regions", pieces.size());
      for (size_t i = 0; i < pieces.size(); ++i) {
        asking.Spawn({"region", i}, [&, i] { outcomes[i] = ask_in_order(pieces[i]); });
      }
      asking.JoinAll();
    }
    keys.clear();
    Status failed;
    for (size_t i = 0; i < pieces.size(); ++i) {
      if (outcomes[i].code() == StatusCode::kEpochNotMatch) {
        for (std::vector<Bytes>& request : pieces[i].requests) {
          std::move(request.begin(), request.end(), std::back_inserter(keys));
          YieldAfterWork(WorkOfBytes(request.size() * sizeof(Bytes)));
        }
      } else if (failed.ok()) {
        failed = outcomes[i];
      }
    }
    if (!failed.ok()) return failed;
    if (keys.empty()) break;
    ORRERY_PROBE(runtime_.probes, "client.txn.cut_anew");
    if (deadline.PassedAt(runtime_.clock.Now())) return TimedOut(Status::Ok());
    Pause(backoff, deadline);
  }
  return Status::Ok();
}

}  // namespace orrery
