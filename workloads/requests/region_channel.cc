#include "workloads/requests/region_channel.h"

#include <algorithm>

#include "api/methods.h"
#include "client/kv_client.h"
#include "client/transaction.h"
#include "runtime/base/probe.h"
#include "runtime/clock.h"
#include "runtime/fiber/retry.h"
#include "runtime/rpc/rpc_client.h"
#include "runtime/runtime.h"
#include "workloads/refusals.h"
#include "workloads/requests/message_fields.h"

namespace orrery {
namespace {

using google::protobuf::Message;

constexpr Duration kLongestAttempt = milliseconds(1500);
constexpr size_t kRememberedRegionsMax = 8;
/// A follower that does not answer in this time is left for the leader.
constexpr Duration kReplicaPatience = milliseconds(200);

ClientOptions ChannelOptions(WorkloadClient& client, StoreId first) {
  ClientOptions options;
  options.stores = client.kv.router().stores();
  std::rotate(options.stores.begin(), std::ranges::find(options.stores, first), options.stores.end());
  options.attempt_timeout = client.transactions->regions().patience();
  options.attempt_timeout_max = kLongestAttempt;
  return options;
}

/// The least time for one attempt. A store waits up to 1 s for a lock.
Duration PatienceFor(const Message& request) {
  const auto* locking = dynamic_cast<const kvrpcpb::PessimisticLockRequest*>(&request);
  const bool waits_long = locking != nullptr && (locking->wait_timeout() == 0 || locking->wait_timeout() > 1);
  return waits_long ? kLongestAttempt : Duration(0);
}

}  // namespace

RegionChannel::RegionChannel(WorkloadClient& client, Routes& routes, EpisodeArea area, Random random, Deadline deadline)
    : client_(client),
      routes_(routes),
      area_(std::move(area)),
      random_(random),
      deadline_(deadline),
      sender_(client.runtime, *client.rpc, ChannelOptions(client, routes.answered), random.Split("sender")) {
  for (const auto& [id, known] : routes_.known) sender_.regions().known().Learn(std::vector{known});
}

Bytes RegionChannel::Addressed(Message& request, const Region& region, const RegionMember& member) {
  kvrpcpb::Context& context = *MutableContextOf(request);
  context.set_region_id(region.id.value());
  context.mutable_region_epoch()->set_version(region.epoch.version);
  context.mutable_region_epoch()->set_conf_ver(region.epoch.conf_version);
  context.mutable_peer()->set_id(member.peer.value());
  context.mutable_peer()->set_store_id(member.life.store.value());
  return request.SerializeAsString();
}

RegionChannel::Delivery RegionChannel::Send(const ModelledMethod& method, Message& request, const Bytes& first_row,
                                            const Bytes& end_row) {
  kvrpcpb::Context& context = *MutableContextOf(request);
  context.set_request_source(kGeneratedRequestSource);
  if (area_.v2) context.set_api_version(kvrpcpb::V2);
  if (area_.v2) context.set_keyspace_id(area_.keyspace.id);
  const bool may_follow = !method.writes && (context.replica_read() || context.stale_read());
  Delivery delivery{.answer = DeadlinePassed(Status::Ok())};
  const Status ended = Retry(client_.runtime, sender_.NewBackoff(), deadline_, [&]() -> NextTry {
    const Result<RequestSender::Route> route = sender_.Locate({.row_key = first_row}, deadline_);
    ORRERY_RETURN_IF_ERROR(route.status());
    const Region& region = (*route)->region;
    routes_.known.erase(region.id);  // Until it has answered.
    if (!region.end.empty() && region.end < end_row) {
      sender_.regions().known().Forget(**route);
      delivery.answer = Status(StatusCode::kCancelled, "a region border divides the keys");
      return Status::Ok();
    }
    std::optional<StoreAnswer> early = may_follow ? AskAnyReplica(method, request, region) : std::nullopt;
    delivery.answer = early ? Result<StoreAnswer>(*std::move(early)) : AskLeader(method, request, *route, delivery);
    if (delivery.answer.ok()) Remember(**route);
    return delivery.answer.code() == StatusCode::kEpochNotMatch ? NextTry::Later(delivery.answer.status())
                                                                : Status::Ok();
  });
  if (!ended.ok()) delivery.answer = DeadlinePassed(Status::Ok());
  return delivery;
}

void RegionChannel::Remember(const RegionCache::Route& route) {
  if (routes_.known.size() >= kRememberedRegionsMax) routes_.known.erase(routes_.known.begin());
  routes_.answered = route.router.Target();
  routes_.known[route.region.id] = {.region = route.region, .leader = routes_.answered, .leader_address = {}};
}

std::optional<StoreAnswer> RegionChannel::AskAnyReplica(const ModelledMethod& method, Message& request,
                                                        const Region& region) {
  const RegionMember& member = region.members[random_.Below(region.members.size())];
  const Deadline soon = deadline_.Earlier(Deadline::After(client_.runtime.clock.Now(), kReplicaPatience));
  const Result<Bytes> bytes =
      client_.rpc->Call(Endpoint{NodeIdOf(member.life.store)}, method.method, Addressed(request, region, member), soon);
  std::unique_ptr<Message> response = NewMessage(method.response);
  if (!bytes.ok() || !response->ParseFromString(*bytes) || RegionErrorIn(*response) != nullptr) return std::nullopt;
  ORRERY_PROBE(client_.runtime.probes, "workload.requests.replica_answered");
  return StoreAnswer::Of(std::move(response));
}

Result<StoreAnswer> RegionChannel::AskLeader(const ModelledMethod& method, Message& request,
                                             const RequestSender::Route& route, Delivery& delivery) {
  std::unique_ptr<Message> response = NewMessage(method.response);
  const auto encode = [&request](const RequestSender::Attempt& to) -> std::optional<Bytes> {
    const RegionMember* member = to.region.MemberOn(to.store);
    return member == nullptr ? std::nullopt : std::optional(Addressed(request, to.region, *member));
  };
  const auto refusal_in = [&](const Bytes& payload) -> std::optional<RegionRefusal> {
    if (!response->ParseFromString(payload)) {
      return RegionRefusal{.status = Status(StatusCode::kCorruption, "the response is malformed")};
    }
    const errorpb::Error* error = RegionErrorIn(*response);
    if (error == nullptr || error->has_raft_entry_too_large()) return std::nullopt;
    delivery.had_unknown_attempt |= !IsWithoutEffect(*error);
    RegionRefusal refusal = RefusalOf(*error);
    // Each API version spells the borders of these regions differently, so the region is looked up again instead.
    refusal.detail.regions.clear();
    return refusal;
  };
  // A client waits 30 s for each attempt at a read that may be long. An episode has few keys, and gives up sooner.
  const bool may_be_long = FindMethod(RpcMethod(method.method).number())->timeouts == MethodTimeouts::kLongWork;
  Clock& clock = client_.runtime.clock;
  SendOutcome outcome;
  do {
    outcome = sender_.SendToRegion(
        route, {.method = method.method, .encode = encode, .refusal_in = refusal_in, .patience = PatienceFor(request)},
        may_be_long ? deadline_.Earlier(Deadline::After(clock.Now(), seconds(2))) : deadline_);
  } while (may_be_long && outcome.status.code() == StatusCode::kTimeout && !deadline_.PassedAt(clock.Now()));
  delivery.had_unknown_attempt |= outcome.maybe_applied;
  // It may have waited for a lock of its own episode.
  if (outcome.status.ok() && PatienceFor(request) != Duration(0)) client_.idle_until = client_.runtime.clock.Now();
  // Access control rejects a request before its method runs, also one whose keys name no keyspace.
  if (outcome.status.code() == StatusCode::kInvalidArgument) {
    return StoreAnswer{.response = NewMessage(method.response), .rejection = std::string(outcome.status.message())};
  }
  if (outcome.status.code() == StatusCode::kUnknownOutcome) return DeadlinePassed(outcome.status);
  ORRERY_RETURN_IF_ERROR(outcome.status);
  return StoreAnswer::Of(std::move(response));
}

}  // namespace orrery
