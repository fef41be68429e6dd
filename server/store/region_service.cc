#include "server/store/region_service.h"

#include <algorithm>
#include <set>

#include "pd/service/pd_leader.h"
#include "raft/kv/data_machine.h"
#include "runtime/address_book.h"
#include "runtime/runtime.h"
#include "server/store/region_error.h"

namespace orrery {
namespace {

std::vector<StoreAddress> AllStoresIn(const AddressBook& addresses) {
  std::vector<StoreAddress> stores;
  for (const auto& [node, address] : addresses.all()) {
    if (!IsClientNode(node) && !address.empty()) stores.push_back({.store = StoreId(node.value()), .address = address});
  }
  return stores;
}

Status NotInitialised(const Store& store) {
  return Status(StatusCode::kUnavailable,
                "store " + ToString(store.parts().self.store) + " is not initialised yet: see ctl init");
}

}  // namespace

Result<Peer*> FindReplica(Store& store, RegionId region) {
  Peer* peer = store.Find(region);
  if (peer != nullptr && peer->initialised()) return peer;
  if (!store.EverInitialised()) return NotInitialised(store);
  if (peer != nullptr) return AwaitsSnapshot(store, region);
  return Status(StatusCode::kNotMember,
                "store " + ToString(store.parts().self.store) + " has no replica of region " + ToString(region));
}

StoreShare ShareOf(const Store& store) {
  StoreShare share;
  for (const auto& [region, peer] : store.peers()) {
    if (region == kPdRegion) continue;
    ++share.replicas;
    share.leaders += peer->is_leader() ? 1 : 0;
  }
  return share;
}

void RegionService::RegisterAt(RpcServer& server) {
  server.RegisterDeferred(
      KvMethod::kRegions, MethodName(KvMethod::kRegions),
      [this](const RpcContext&, const Bytes& request, Responder responder) { Regions(request, std::move(responder)); });
}

std::vector<StoreAddress> RegionService::HoldersOf(const std::vector<KnownRegion>& regions) const {
  std::set<StoreId> stores;
  for (const KnownRegion& known : regions) {
    for (const RegionMember& member : known.region.members) stores.insert(member.life.store);
  }
  std::vector<StoreAddress> holders;
  for (const StoreId store : stores) {
    std::string address = KnownAddressOf(store_, store);
    if (!address.empty()) holders.push_back({.store = store, .address = std::move(address)});
  }
  return holders;
}

void RegionService::Regions(const Bytes& bytes, Responder responder) {
  const Result<RegionsRequest> request = Decode<RegionsRequest>(bytes);
  if (!request.ok()) {
    return responder.Complete(Status(StatusCode::kInvalidArgument, std::string(request.status().message())));
  }
  if (time_.ms() == 0) {
    if (!store_.EverInitialised()) return responder.Complete(NotInitialised(store_));
    return responder.Complete(Status(StatusCode::kUnavailable, "this store has not received the cluster time yet"));
  }
  RegionsResponse response{
      .regions = KnownRegions(store_, request->begin, request->end), .stores = {}, .clock_ms = time_.ms()};
  // Sessions begin at this time, and an earlier leader may have moved a region's clock beyond this store's.
  for (const KnownRegion& known : response.regions) {
    const Peer* peer = store_.Find(known.region.id);
    if (peer == nullptr || !peer->is_leader() || known.region.id == kPdRegion) continue;
    response.clock_ms = std::max(response.clock_ms, peer->machine_as<DataMachine>().memory().clock_ms());
  }
  if (pd_ != nullptr) {
    // Where both know of a region, the client takes what is newer.
    for (auto& [region, leader] : pd_->RegionsIn(request->begin, request->end)) {
      response.regions.push_back(KnownRegion{.region = std::move(region), .leader = leader});
    }
  }
  const bool range_is_empty = !request->end.empty() && request->begin == request->end;  // As TrackStores asks.
  if (!range_is_empty && response.regions.empty() && !store_.EverInitialised()) {
    return responder.Complete(NotInitialised(store_));
  }
  response.stores = range_is_empty ? AllStoresIn(store_.parts().runtime.addresses) : HoldersOf(response.regions);
  responder.Complete(Encode(response));
}

}  // namespace orrery
