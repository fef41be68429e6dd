#include "cli/common/endpoints.h"

#include <fmt/core.h>

#include <algorithm>
#include <memory>
#include <utility>

#include "api/kv_api.h"
#include "cli/common/destroy_within.h"
#include "client/pd_client.h"
#include "runtime/address_book.h"
#include "runtime/clock.h"
#include "runtime/fiber/mutex.h"
#include "runtime/real/net/frame.h"
#include "runtime/real/real_process.h"
#include "runtime/rpc/rpc_client.h"
#include "runtime/rpc/rpc_transport.h"
#include "runtime/runtime.h"

namespace orrery::cli {
namespace {

/// Once one endpoint has answered.
constexpr Duration kOtherEndpointsWithin = milliseconds(200);

/// Every call fails, because the cluster's id is not known; but by then the store has said who it is. Suspends.
void GreetAll(Runtime& runtime, const RealProcess& process, size_t count, Duration timeout) {
  Deadline deadline = Deadline::After(runtime.clock.Now(), timeout);
  Condition changed("endpoints");
  size_t ended = 0;
  bool any_answered = false;
  RpcTransport transport(RpcEnvironment::Of(runtime));
  RpcClient rpc(transport);
  for (size_t number = 1; number <= count; ++number) {
    rpc.CallThen(Endpoint{NodeId(number)}, KvMethod::kIdentify, Bytes(), deadline, [&, number](const RpcReply&) {
      ++ended;
      any_answered = any_answered || process.LastAnswerer(NodeId(number));
      changed.NotifyAll();
    });
  }
  changed.Await([&] { return any_answered || ended == count; });
  deadline = Deadline::After(runtime.clock.Now(), kOtherEndpointsWithin);
  static_cast<void>(changed.AwaitUntil(deadline, [&] { return ended == count; }));
}

void AddStore(ClusterConfig& cluster, StoreId store, const std::string& address) {
  if (cluster.Find(store) != nullptr) return;
  cluster.stores.push_back({.id = store, .address = address});
  std::ranges::sort(cluster.stores, {}, &ClusterStore::id);
}

Status ReadAnswers(const RealProcess& process, const std::vector<std::string>& endpoints, ClusterConfig& cluster) {
  std::string reasons;
  bool is_refused = false;
  for (size_t i = 0; i < endpoints.size(); ++i) {
    const auto answerer = process.LastAnswerer(NodeId(i + 1));
    if (!answerer || IsClientNode(answerer->second)) {
      const Status why = process.LastConnectError(NodeId(i + 1));
      is_refused = is_refused || why.code() == StatusCode::kWrongTarget;
      reasons += fmt::format("; {}: {}", endpoints[i], why.ok() ? "no answer" : why.message());
    } else if (cluster.cluster.valid() && cluster.cluster != answerer->first) {
      return {StatusCode::kWrongTarget,
              fmt::format("--endpoints: {} is of cluster {}, and {} of cluster {}", cluster.stores.front().address,
                          cluster.cluster.value(), endpoints[i], answerer->first.value())};
    } else {
      cluster.cluster = answerer->first;
      AddStore(cluster, StoreId(answerer->second.value()), endpoints[i]);
    }
  }
  if (cluster.cluster.valid()) return Status::Ok();
  return {is_refused ? StatusCode::kWrongTarget : StatusCode::kUnavailable,
          "no store answers at --endpoints" + reasons};
}

}  // namespace

Status IdentifyEndpoints(const std::vector<std::string>& endpoints, RealOptions process, Duration timeout,
                         ClusterConfig& cluster) {
  process.cluster = kAnyCluster;
  for (size_t i = 0; i < endpoints.size(); ++i) process.addresses[NodeId(i + 1)] = endpoints[i];
  ORRERY_ASSIGN_OR_RETURN(std::unique_ptr<RealProcess> greeter, RealProcess::Create(process));
  Status status = greeter->RunFiber([&](Runtime& runtime) {
    GreetAll(runtime, *greeter, endpoints.size(), timeout);
    return Status::Ok();
  });
  if (status.ok()) status = ReadAnswers(*greeter, endpoints, cluster);
  DestroyWithin(milliseconds(200), std::move(greeter));  // Its end waits for name lookups under way.
  return status;
}

void DiscoverStores(Runtime& runtime, RpcClient& rpc, Deadline deadline, ClusterConfig& cluster) {
  const auto add = [&](StoreId store, const std::string& address) {
    if (!address.empty()) runtime.addresses.AddFallback(NodeIdOf(store), address);
    AddStore(cluster, store, address);
  };
  std::vector<StoreId> asked;
  for (const ClusterStore& store : cluster.stores) asked.push_back(store.id);
  const Endpoint first{NodeIdOf(asked.front())};
  // Only a cluster with a placement driver knows this method.
  if (rpc.Call(first, PdAdminMethod::kKeyspaces, Bytes(), deadline).code() == StatusCode::kVersionMismatch) {
    const Bytes identity = rpc.Call(first, KvMethod::kIdentify, Bytes(), deadline).value_or(Bytes());
    for (const Member& member : Decode<IdentifyResponse>(identity).value_or(IdentifyResponse()).members) {
      add(member.store, member.address);
    }
    return;
  }
  // This needs no administrator and no majority.
  const Bytes regions = rpc.Call(first, KvMethod::kRegions, Encode(RegionsRequest()), deadline).value_or(Bytes());
  const RegionsResponse local = Decode<RegionsResponse>(regions).value_or(RegionsResponse());
  const Result<PdOverview> overview = PdClient(runtime, rpc, asked).Overview(deadline);
  if (overview.ok()) {
    for (const StoreOverview& store : overview->stores) {
      if (store.condition() != StoreCondition::kTombstone) add(store.store, store.address);
    }
  } else {
    for (const StoreAddress& store : local.stores) add(store.store, store.address);
  }
  for (const ClusterStore& store : cluster.stores) cluster.placement.members.push_back(store.id);
}

}  // namespace orrery::cli
