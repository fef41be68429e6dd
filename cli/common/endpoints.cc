#include "cli/common/endpoints.h"

#include <algorithm>

#include "api/kv_api.h"
#include "cli/common/checks.h"
#include "client/caller.h"
#include "client/pd_client.h"
#include "runtime/address_book.h"
#include "runtime/base/user_text.h"
#include "runtime/runtime.h"

namespace orrery::cli {
namespace {

/// Once one endpoint has answered.
constexpr Duration kOtherEndpointsWithin = milliseconds(200);

void AddStore(ClusterConfig& cluster, StoreId store, const std::string& address) {
  if (cluster.Find(store) != nullptr) return;
  cluster.stores.push_back({.id = store, .address = address});
  std::ranges::sort(cluster.stores, {}, &ClusterStore::id);
}

}  // namespace

std::string WithDefaultPort(const std::string& address, int port) {
  const bool is_number = address.find_first_not_of("0123456789") == std::string::npos;
  const bool is_host = address.ends_with(']') || (address.find(':') == std::string::npos && !is_number);
  return is_host ? address + ":" + std::to_string(port) : address;
}

Result<std::vector<std::string>> ParseStoreAddresses(const std::string& list) {
  const std::vector<std::string> words = ReadList(list);
  if (words.empty()) return Status(StatusCode::kInvalidArgument, "is empty");
  std::vector<std::string> addresses;
  for (const std::string& word : words) {
    const std::string address = WithDefaultPort(word);
    if (const std::string wrong = AddressCheck()(address); !wrong.empty()) {
      return Status(StatusCode::kInvalidArgument, wrong);
    }
    if (std::ranges::count(addresses, address) == 0) addresses.push_back(address);
  }
  return addresses;
}

Status IdentifyEndpoints(Runtime& runtime, joining::Dialer& dialer, const std::vector<std::string>& endpoints,
                         Deadline deadline, ClusterConfig& cluster) {
  const auto greetings = joining::GreetAll(runtime, dialer, endpoints, deadline, kOtherEndpointsWithin);
  const Result<ClusterId> common = joining::CommonCluster(greetings);
  ORRERY_RETURN_IF_ERROR(common.status().Wrap("--endpoints"));
  if (!common->valid()) {
    const std::string reasons =
        "no store answers at --endpoints as a member of a cluster" + joining::DescribeAbsentees(greetings);
    if (!joining::IsAnyRefused(greetings)) return {StatusCode::kUnavailable, reasons};
    return {StatusCode::kWrongTarget, reasons + "; " + joining::kCertificateRemedy};
  }
  cluster.cluster = *common;
  for (const auto& [store, address] : joining::StoresAmong(greetings, *common)) AddStore(cluster, store, address);
  return Status::Ok();
}

void DiscoverStores(Runtime& runtime, RpcClient& rpc, Deadline deadline, ClusterConfig& cluster) {
  const auto add = [&](StoreId store, const std::string& address) {
    if (!address.empty()) runtime.addresses.AddFallback(NodeIdOf(store), address);
    AddStore(cluster, store, address);
  };
  std::vector<StoreId> asked;
  for (const ClusterStore& store : cluster.stores) asked.push_back(store.id);
  const StoreId first = asked.front();
  Caller caller(runtime, rpc);
  // Only a cluster with a placement driver knows this method.
  if (caller.CallPastBusy(first, {PdAdminMethod::kKeyspaces}, deadline).status.code() == StatusCode::kVersionMismatch) {
    const Bytes identity = caller.CallPastBusy(first, {KvMethod::kIdentify}, deadline).ToResult().value_or(Bytes());
    for (const Member& member : Decode<IdentifyResponse>(identity).value_or(IdentifyResponse()).members) {
      add(member.store, member.address);
    }
    return;
  }
  // This needs no administrator and no majority.
  const Bytes regions =
      caller.CallPastBusy(first, {KvMethod::kRegions, Encode(RegionsRequest())}, deadline).ToResult().value_or(Bytes());
  const RegionsResponse local = Decode<RegionsResponse>(regions).value_or(RegionsResponse());
  PdClient pd(runtime, rpc, asked);
  const Result<PdOverview> overview = pd.Overview(deadline);
  if (overview.ok()) {
    for (const StoreOverview& store : overview->stores) {
      if (store.condition() != StoreCondition::kTombstone) add(store.store, store.address);
    }
  } else {
    for (const StoreAddress& store : local.stores) add(store.store, store.address);
  }
  // Clients try the members in this order, and would lose an attempt's time to one that stands still.
  cluster.placement.members = {overview.ok() ? pd.believed_leader() : first};
  for (const ClusterStore& store : cluster.stores) {
    if (!cluster.placement.Has(store.id)) cluster.placement.members.push_back(store.id);
  }
}

}  // namespace orrery::cli
