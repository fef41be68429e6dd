#include "workloads/admin/topology_checks.h"

#include <algorithm>
#include <iterator>
#include <nlohmann/json.hpp>
#include <set>

#include "api/pd/pd_admin_api.h"
#include "api/proto/etcdserverpb.pb.h"
#include "api/proto/pdpb.pb.h"
#include "client/pd_client.h"
#include "runtime/base/probe.h"
#include "runtime/clock.h"
#include "runtime/fiber/scheduler.h"
#include "runtime/runtime.h"
#include "workloads/admin/admin_workload.h"
#include "workloads/admin/pd_gateway.h"

namespace orrery {
namespace {

using StoreLabels = std::map<std::string, std::string>;

/// One request about the topology. Methods whose names begin with Ask suspend.
class TopologyCheck {
 public:
  TopologyCheck(WorkloadClient& client, std::set<StoreId>& registered, Random& draw, Deadline deadline)
      : client_(client),
        expected_(client.observer->configuration()),
        registered_(registered),
        draw_(draw),
        deadline_(deadline) {}

  Status AskNativeStore() {
    const StoreId id = DrawStore();
    const bool was_shown = registered_.contains(id);
    const Result<StoreDetail> store =
        client_.pd->Call<StoreDetail>(PdAdminMethod::kShowStore, EncodePd(id.value()), deadline_);
    if (store.code() == StatusCode::kNotFound) {
      return was_shown ? Require(false, "store " + ToString(id) + " is unknown again") : CheckMayBeUnknown(id);
    }
    ORRERY_RETURN_IF_ERROR(store.status());
    registered_.insert(id);
    return CheckLabels(id, store->labels);
  }

  Status AskStore() {
    const StoreId id = DrawStore();
    pdpb::GetStoreRequest request;
    request.set_store_id(id.value());
    ORRERY_ASSIGN_OR_RETURN(const auto response, Ask<pdpb::GetStoreResponse>("/pdpb.PD/GetStore", request));
    if (!response.has_store()) return CheckMayBeUnknown(id);
    ORRERY_RETURN_IF_ERROR(Require(response.store().id() == id.value(), "GetStore returned another store"));
    return CheckStore(response.store());
  }

  Status AskAllStores() {
    ORRERY_ASSIGN_OR_RETURN(const auto response,
                            Ask<pdpb::GetAllStoresResponse>("/pdpb.PD/GetAllStores", pdpb::GetAllStoresRequest()));
    std::set<StoreId> listed;
    for (const metapb::Store& store : response.stores()) {
      ORRERY_RETURN_IF_ERROR(CheckStore(store));
      listed.emplace(store.id());
    }
    for (const auto& [id, store] : expected_.stores) {
      if (!listed.contains(id)) ORRERY_RETURN_IF_ERROR(CheckMayBeUnknown(id));
    }
    return Status::Ok();
  }

  Status AskMembers() {
    ORRERY_ASSIGN_OR_RETURN(const auto response,
                            Ask<pdpb::GetMembersResponse>("/pdpb.PD/GetMembers", pdpb::GetMembersRequest()));
    bool leader_listed = !response.has_leader();
    for (const pdpb::Member& member : response.members()) {
      ORRERY_RETURN_IF_ERROR(CheckMember(member.member_id(), member.client_urls()));
      leader_listed |= member.member_id() == response.leader().member_id();
    }
    return Require(leader_listed, "the leader that GetMembers names is not a member");
  }

  Status AskEtcdMembers() {
    ORRERY_ASSIGN_OR_RETURN(
        const auto response,
        Ask<etcdserverpb::MemberListResponse>("/etcdserverpb.Cluster/MemberList", etcdserverpb::MemberListRequest()));
    for (const etcdserverpb::Member& member : response.members()) {
      ORRERY_RETURN_IF_ERROR(CheckMember(member.id(), member.clienturls()));
    }
    return Status::Ok();
  }

  Status AskCluster() {
    ORRERY_ASSIGN_OR_RETURN(
        const auto info, Ask<pdpb::GetClusterInfoResponse>("/pdpb.PD/GetClusterInfo", pdpb::GetClusterInfoRequest()));
    ORRERY_RETURN_IF_ERROR(Require(info.service_modes_size() == 1 && info.service_modes(0) == pdpb::PD_SVC_MODE,
                                   "GetClusterInfo returned a wrong service mode"));
    pdpb::GetClusterConfigRequest request;
    request.mutable_header()->set_cluster_id(info.header().cluster_id());
    ORRERY_ASSIGN_OR_RETURN(const auto config,
                            Ask<pdpb::GetClusterConfigResponse>("/pdpb.PD/GetClusterConfig", request));
    return Require(
        config.cluster().id() == info.header().cluster_id() && config.cluster().max_peer_count() == expected_.replicas,
        "GetClusterConfig returned a wrong cluster id or number of replicas");
  }

  /// Any member answers from its own replica, which may be behind. Only one that leads before and after has to know.
  Status AskBootstrapped() {
    const uint64_t elections = client_.observer->Elections();
    ORRERY_RETURN_IF_ERROR(AskAllStores());
    const StoreId leader = member_;
    ORRERY_ASSIGN_OR_RETURN(
        const auto state, Ask<pdpb::IsBootstrappedResponse>("/pdpb.PD/IsBootstrapped", pdpb::IsBootstrappedRequest()));
    if (state.bootstrapped() || member_ != leader) return Status::Ok();
    ORRERY_RETURN_IF_ERROR(AskAllStores());
    return Require(member_ != leader || client_.observer->Elections() != elections,
                   "the leader denies that the cluster is bootstrapped");
  }

  Status AskStoresPage() {
    ORRERY_ASSIGN_OR_RETURN(nlohmann::json page, AskPage("stores"));
    for (nlohmann::json& entry : page["stores"]) {
      metapb::Store store;
      store.set_id(entry["store"].value("id", uint64_t{0}));
      store.set_address(entry["store"].value("address", ""));
      for (const nlohmann::json& label : entry["store"]["labels"]) {
        metapb::StoreLabel& added = *store.add_labels();
        added.set_key(label.value("key", ""));
        added.set_value(label.value("value", ""));
      }
      ORRERY_RETURN_IF_ERROR(CheckStore(store));
    }
    return Require(page["count"] == page["stores"].size(), "the stores page has a wrong count");
  }

  Status AskMembersPage() {
    const bool health = draw_.Chance(0.5);
    ORRERY_ASSIGN_OR_RETURN(nlohmann::json page, AskPage(health ? "health" : "members"));
    for (const nlohmann::json& member : health ? page : page["members"]) {
      ORRERY_RETURN_IF_ERROR(
          CheckMember(member.value("member_id", uint64_t{0}), member.value("client_urls", std::vector<std::string>())));
    }
    return Status::Ok();
  }

  Status AskResolvedPage() {
    ORRERY_ASSIGN_OR_RETURN(const nlohmann::json page, AskPage("min-resolved-ts"));
    ORRERY_RETURN_IF_ERROR(Require(page.value("is_real_time", false), "the resolved timestamp is said to be stored"));
    const Timestamp resolved(page.value("min_resolved_ts", UINT64_MAX));
    ORRERY_ASSIGN_OR_RETURN(const Timestamp now, client_.pd->GetTimestamp(deadline_));
    return Require(resolved < now, "the minimum resolved timestamp has not been issued yet");
  }

 private:
  template <class Response, class Request>
  Result<Response> Ask(const std::string& path, const Request& request) {
    return CallPd<Response>(*client_.pd_gateway, path, request, deadline_, &member_);
  }

  Result<nlohmann::json> AskPage(const std::string& name) {
    ORRERY_ASSIGN_OR_RETURN(const PdGateway::Reply reply, client_.pd_gateway->Get("/pd/api/v1/" + name, deadline_));
    nlohmann::json page = nlohmann::json::parse(reply.body, nullptr, false);
    ORRERY_RETURN_IF_ERROR(Require(page.is_structured(), "the " + name + " page is not JSON"));
    ORRERY_PROBE(client_.runtime.probes, "workload.metadata.page_read");
    return Result<nlohmann::json>(std::move(page));
  }

  StoreId DrawStore() {
    const auto position = static_cast<std::ptrdiff_t>(draw_.Below(expected_.stores.size()));
    return std::next(expected_.stores.begin(), position)->first;
  }

  /// A store may not have registered yet, but those of the first replicas have.
  Status CheckMayBeUnknown(StoreId id) const {
    const auto& regions = client_.observer->regions();
    const auto first = regions.find(kFirstRawRegion);
    const bool founded =
        first != regions.end() && first->second.epoch.conf_version == 1 && first->second.MemberOn(id) != nullptr;
    return Require(!founded, "store " + ToString(id) + " is unknown, though it founded a region");
  }

  Status CheckLabels(StoreId id, const StoreLabels& labels) const {
    ORRERY_PROBE(client_.runtime.probes, "workload.metadata.store_checked");
    return Require(labels == expected_.stores.at(id).labels, "store " + ToString(id) + " has wrong labels");
  }

  Status CheckStore(const metapb::Store& store) const {
    const auto found = expected_.stores.find(StoreId(store.id()));
    ORRERY_RETURN_IF_ERROR(Require(found != expected_.stores.end() && found->second.grpc_address == store.address(),
                                   "there is no store " + std::to_string(store.id()) + " at " + store.address()));
    StoreLabels labels;
    for (const metapb::StoreLabel& label : store.labels()) labels[label.key()] = label.value();
    return CheckLabels(found->first, labels);
  }

  template <class Urls>
  Status CheckMember(uint64_t id, const Urls& urls) const {
    ORRERY_PROBE(client_.runtime.probes, "workload.metadata.member_checked");
    const auto found = expected_.stores.find(StoreId(id));
    return Require(found != expected_.stores.end() && found->second.founder && urls.size() == 1 &&
                       urls[0] == "http://" + found->second.pd_grpc_address,
                   "member " + std::to_string(id) + " is no founder, or has a wrong URL");
  }

  WorkloadClient& client_;
  const ClusterObserver::Configuration& expected_;
  std::set<StoreId>& registered_;
  Random& draw_;
  Deadline deadline_;
  StoreId member_;  ///< Who answered last.
};

/// Empty if every region is spread.
std::string FindUnspreadRegion(const PdOverview& overview, const ClusterObserver::Configuration& expected) {
  const auto zone_of = [&expected](StoreId id) {
    const StoreLabels& labels = expected.stores.at(id).labels;
    return labels.contains("zone") ? labels.at("zone") : std::string();
  };
  std::set<std::string> available;
  for (const StoreOverview& store : overview.stores) {
    if (store.condition() == StoreCondition::kUp) available.insert(zone_of(store.store));
  }
  const size_t wanted = std::min<size_t>(expected.replicas, available.size());
  for (const RegionOverview& each : overview.regions) {
    std::set<std::string> zones;
    for (const RegionMember& member : each.region.members) {
      if (!member.learner) zones.insert(zone_of(member.life.store));
    }
    if (zones.size() >= wanted) continue;
    return ToString(each.region) + " has voters in " + std::to_string(zones.size()) + " of " +
           std::to_string(available.size()) + " zones";
  }
  return "";
}

}  // namespace

Status CheckTopology(WorkloadClient& client, std::set<StoreId>& registered, Random& draw, Deadline deadline) {
  constexpr Status (TopologyCheck::*kRequests[])() = {&TopologyCheck::AskNativeStore,  &TopologyCheck::AskStore,
                                                      &TopologyCheck::AskAllStores,    &TopologyCheck::AskMembers,
                                                      &TopologyCheck::AskEtcdMembers,  &TopologyCheck::AskCluster,
                                                      &TopologyCheck::AskStoresPage,   &TopologyCheck::AskMembersPage,
                                                      &TopologyCheck::AskBootstrapped, &TopologyCheck::AskResolvedPage};
  TopologyCheck check(client, registered, draw, deadline);
  if (client.pd_gateway == nullptr) return check.AskNativeStore();
  return (check.*kRequests[draw.Below(std::size(kRequests))])();
}

Status AwaitZoneSpread(WorkloadClient& client, Deadline deadline) {
  while (true) {
    ORRERY_ASSIGN_OR_RETURN(const PdOverview overview, client.pd->Overview(deadline));
    const std::string unspread = FindUnspreadRegion(overview, client.observer->configuration());
    if (unspread.empty()) return Status::Ok();
    client.runtime.scheduler.SleepFor(seconds(1));
    if (deadline.PassedAt(client.runtime.clock.Now())) return Status(StatusCode::kTimeout, unspread);
  }
}

}  // namespace orrery
