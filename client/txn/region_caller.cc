#include "client/txn/region_caller.h"

#include <iterator>

#include "api/keys/keys.h"
#include "api/keyspace_context.h"
#include "client/caller.h"
#include "client/request_text.h"
#include "runtime/base/probe.h"
#include "runtime/base/tunable_size.h"
#include "runtime/clock.h"
#include "runtime/fiber/long_work.h"
#include "runtime/fiber/task_group.h"
#include "runtime/log.h"
#include "runtime/network.h"
#include "runtime/rpc/rpc_client.h"
#include "runtime/runtime.h"

namespace orrery {
namespace {

constexpr size_t kRoutesSearchedPerUnit = 64;
/// A store may have to read every key from its disk. An attempt that is given up too early is done all the same, and
/// its repetition waits for it.
constexpr size_t kKeysPerAllowance = 64;
constexpr TunableSize kKeysPerRequest("size.client.request_keys", RegionCaller::kRequestKeysMax);

/// Whether the last of a region's requests is full. They are cut at one moment and sent in turn, so a lowered size
/// would outlast its time if it applied to all of them.
bool HasAllKeys(const std::vector<std::vector<Bytes>>& requests) {
  constexpr size_t kTunedRequestsMax = 32;
  const size_t keys = requests.back().size();
  return requests.size() <= kTunedRequestsMax ? kKeysPerRequest.ReachedBy(keys) : keys >= RegionCaller::kRequestKeysMax;
}
constexpr Duration kKeysAllowance = milliseconds(64);

void Name(const Region& region, const RegionMember& member, kvrpcpb::Context& context) {
  context.set_region_id(region.id.value());
  context.mutable_region_epoch()->set_version(region.epoch.version);
  context.mutable_region_epoch()->set_conf_ver(region.epoch.conf_version);
  context.mutable_peer()->set_id(member.peer.value());
  context.mutable_peer()->set_store_id(member.life.store.value());
}

}  // namespace

Bytes TxnRow(ByteView user_key, Keyspace keyspace) {
  return RowKey(KeyMode::kTransactional, keyspace, user_key);
}

std::optional<Bytes> UserKeyAt(const Bytes& border, Keyspace keyspace) {
  if (border <= TxnRow("", keyspace)) return std::nullopt;
  Result<RowKeyParts> parts = ParseRowKey(border);
  if (!parts.ok() || parts->mode != KeyMode::kTransactional || parts->keyspace != keyspace) return std::nullopt;
  return std::move(parts->user_key);
}

RegionCaller::RegionCaller(Runtime& runtime, RpcClient& rpc, ClientOptions options)
    : runtime_(runtime),
      rpc_(rpc),
      sender_(runtime, rpc, std::move(options), runtime.random.Split("region-caller").Split(rpc.NextUser())) {}

/// True: a copy of this request has left, or will.
bool RegionCaller::Repeat(StoreId target, StoreMethod method, const Bytes& request) {
  const auto send = [this](StoreId to, StoreMethod what, const Bytes& bytes) {
    const Deadline deadline = Deadline::After(runtime_.clock.Now(), patience());
    ORRERY_LOG(runtime_.log, LogLevel::kDebug, "client", "copy {}", RequestText(what, to, bytes));
    // lint: allow(direct_call) This imitates a duplicate of the network, which no caller knows of.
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

Status RegionCaller::Send(const Call& call, const Route& route, Deadline deadline, bool* maybe_done) {
  SetKeyspace(keyspace(), call.context);
  StoreId asked;
  bool copied = false;
  const Duration allowance = patience() + kKeysAllowance * static_cast<int64_t>(call.keys / kKeysPerAllowance);
  const RegionMember* const local = local_ == nullptr ? nullptr : route->region.MemberOn(local_->id());
  // Legal: the route may name another store.
  if (local != nullptr && route->router.Target() == local_->id() &&
      !runtime_.probes.Buggify("client.txn.not_served_locally", 0.2)) {
    Name(route->region, *local, call.context);
    const Status served = local_->Serve(call.method, call.request, call.response,
                                        deadline.Earlier(Deadline::After(runtime_.clock.Now(), allowance)));
    if (served.ok() && call.region_error() == nullptr) {
      ORRERY_PROBE(runtime_.probes, "client.txn.served_locally");
      if (maybe_done != nullptr) *maybe_done = false;
      return served;
    }
    // What follows is a repetition, which also corrects the route.
    copied = served.code() != StatusCode::kNotLeader;
    if (copied) call.context.set_is_retry_request(true);
  }
  const auto encode = [&](const RequestSender::Attempt& to) -> std::optional<Bytes> {
    const RegionMember* member = to.region.MemberOn(to.store);
    if (member == nullptr) return std::nullopt;
    asked = to.store;
    Name(to.region, *member, call.context);
    if (to.is_retry) call.context.set_is_retry_request(true);
    Bytes request = call.request.SerializeAsString();
    // The copy counts also where the request itself does not get out of this process.
    copied |= Repeat(to.store, call.method, request);
    return request;
  };
  const auto refusal_in = [&](const Bytes& payload) -> std::optional<RegionRefusal> {
    if (!call.response.ParseFromString(payload)) {
      return RegionRefusal{
          .status = Status(StatusCode::kCorruption, "store " + ToString(asked) + " sent a malformed answer")};
    }
    const errorpb::Error* error = call.region_error();
    return error == nullptr ? std::nullopt : std::optional(RefusalOf(*error));
  };
  const RequestSender::Request sending{
      .method = call.method, .encode = encode, .refusal_in = refusal_in, .patience = allowance};
  const SendOutcome outcome = sender_.SendToRegion(route, sending, deadline);
  // The caller may send the same message again.
  if (outcome.failures > 0) call.context.set_is_retry_request(true);
  if (outcome.status.code() == StatusCode::kNotFound && call.region_error() != nullptr) {
    ORRERY_PROBE(runtime_.probes, "client.txn.forgotten");
    if (maybe_done != nullptr) *maybe_done = true;
    return Status(StatusCode::kUnknownOutcome, std::string(outcome.status.message()));
  }
  if (maybe_done != nullptr) *maybe_done = !outcome.status.ok() && (*maybe_done || copied || outcome.may_have_effect());
  return ReadStatus(outcome.status);  // An unknown outcome is reported through `maybe_done`.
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
    if (piece->requests.empty() || HasAllKeys(piece->requests) || piece->last_request_bytes >= kRequestBytesMax) {
      piece->requests.emplace_back();
      piece->last_request_bytes = 0;
    }
    piece->last_request_bytes += key.size();
    piece->requests.back().push_back(std::move(key));
  }
  return pieces;
}

Status RegionCaller::ForEachRegion(std::vector<Bytes> keys, AskPiece ask, Deadline deadline,
                                   std::optional<Keyspace> other) {
  const Keyspace keyspace = other.value_or(this->keyspace());
  ORRERY_ASSIGN_OR_RETURN(std::vector<Piece> pieces, Cut(keys, keyspace, deadline));
  Fanout fanout{.ask = ask, .deadline = deadline, .keyspace = keyspace};
  if (pieces.size() == 1) {
    ORRERY_RETURN_IF_ERROR(FinishPiece(std::move(pieces[0]), fanout));
  } else if (!pieces.empty()) {
    AskPieces(std::move(pieces), fanout);
  }
  return fanout.failed;
}

void RegionCaller::AskPieces(std::vector<Piece> pieces, Fanout& fanout) {
  TaskGroup asking(runtime_.domain, "regions", pieces.size());
  for (size_t i = 0; i < pieces.size(); ++i) {
    asking.Spawn({"region", i}, [&, i] {
      const Status status = FinishPiece(std::move(pieces[i]), fanout);
      if (fanout.failed.ok()) fanout.failed = status;
    });
  }
  asking.JoinAll();
}

/// Follows the piece's keys through splits and moves. Errors of the pieces that it is cut into go to `fanout`.
Status RegionCaller::FinishPiece(Piece piece, Fanout& fanout) {
  std::vector<Bytes> left;
  bool has_split = false;
  const auto attempt = [&]() -> NextTry {
    if (!left.empty()) {
      ORRERY_RETURN_IF_ERROR(fanout.failed);
      ORRERY_ASSIGN_OR_RETURN(std::vector<Piece> pieces, Cut(left, fanout.keyspace, fanout.deadline));
      left.clear();
      if (pieces.size() > 1) {
        AskPieces(std::move(pieces), fanout);
        return Status::Ok();
      }
      has_split = pieces[0].route->region.epoch.version > piece.route->region.epoch.version;
      piece = std::move(pieces[0]);
      if (has_split) return Status::Ok();
    }
    Status status;
    for (std::vector<Bytes>& request : piece.requests) {
      if (status.ok()) status = fanout.ask(piece.route, request);
      if (status.code() == StatusCode::kEpochNotMatch) {
        std::ranges::move(request, std::back_inserter(left));
        YieldAfterWork(WorkOfBytes(request.size() * sizeof(Bytes)));
      }
      request = std::vector<Bytes>();
    }
    if (left.empty()) return status;
    ORRERY_PROBE(runtime_.probes, "client.txn.cut_anew");
    return NextTry::Later(DeadlinePassed(Status::Ok()));
  };
  // Backing off is for routes that stay stale, so the pauses begin anew for a region that keeps splitting.
  Status status = Retry(fanout.deadline, attempt);
  while (std::exchange(has_split, false)) status = Retry(fanout.deadline, attempt);
  return status;
}

Status RegionCaller::AtPlace(const KeyPlace& place, Deadline deadline, FunctionRef<Status(const Route&)> attempt) {
  return Retry(deadline, [&]() -> NextTry {
    ORRERY_ASSIGN_OR_RETURN(const Route route, Locate(place, deadline));
    const Status status = attempt(route);
    return status.code() == StatusCode::kEpochNotMatch ? NextTry::Later(DeadlinePassed(status)) : status;
  });
}

}  // namespace orrery
