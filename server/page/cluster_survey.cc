#include "server/page/cluster_survey.h"

#include <algorithm>
#include <set>

#include "client/caller.h"
#include "client/pd_client.h"
#include "raft/region/store/store.h"
#include "runtime/address_book.h"
#include "runtime/clock.h"
#include "runtime/runtime.h"

namespace orrery {
namespace {

StoreId IdOf(const StoreFindings& store) {
  return store.overview.store;
}

/// Such as members of the placement driver that hold no data, and so do not register.
std::set<StoreId> OtherVoters(const std::vector<StoreFindings>& stores) {
  std::set<StoreId> voters;
  for (const StoreFindings& store : stores) {
    if (store.activity() == nullptr) continue;
    for (const clusterpb::ReplicaSet& set : store.activity()->replica_sets()) {
      if (!set.led()) continue;  // It may be out of date.
      for (const clusterpb::Process& voter : set.voters()) voters.emplace(voter.store());
    }
  }
  for (const StoreFindings& store : stores) voters.erase(IdOf(store));
  return voters;
}

}  // namespace

RegionId ClusterFindings::RegionOf(ByteView row_key) const {
  const auto begin_of = [](const RegionOverview& each) { return ByteView(each.region.begin); };
  const auto behind = std::ranges::upper_bound(regions, row_key, {}, begin_of);
  if (behind == regions.begin() || !std::prev(behind)->region.Contains(row_key)) return {};
  return std::prev(behind)->region.id;
}

const StoreFindings* ClusterFindings::Find(StoreId store) const {
  const auto found = std::ranges::lower_bound(stores, store, {}, IdOf);
  return found == stores.end() || IdOf(*found) != store ? nullptr : &*found;
}

bool ClusterFindings::IsUnknownToPd(StoreId store) const {
  const StoreFindings* found = Find(store);
  return has_pd && pd_reached.ok() && (found == nullptr || found->overview.state.empty());
}

StoreId ClusterFindings::StoreWithoutActivity() const {
  const auto is_old = [](const StoreFindings& store) { return store.reached.ok() && store.activity() == nullptr; };
  const auto found = std::ranges::find_if(stores, is_old);
  return found == stores.end() ? StoreId() : IdOf(*found);
}

ClusterSurvey::ClusterSurvey(const Parts& parts) : parts_(parts) {
  findings_.has_pd = parts.pd != nullptr;
  if (parts.store == nullptr) return;
  findings_.cluster = parts.store->parts().cluster;
  findings_.self = parts.store->parts().self.store;
}

Deadline ClusterSurvey::RequestDeadline() const {
  return Deadline::After(parts_.runtime.clock.Now(), parts_.patience);
}

void ClusterSurvey::Run() {
  if (findings_.has_pd) {
    findings_.pd_reached = AskPd();
    QueryGarbageCollection();
    QueryKeyspaceDeletions();
  } else if (parts_.store != nullptr) {
    ReadOwnReplica();
  }
  QueryStores();
}

Status ClusterSurvey::AskPd() {
  findings_.operators.clear();
  findings_.pd_leader = StoreId();
  ORRERY_ASSIGN_OR_RETURN(OperatorList list,
                          parts_.pd->Call<OperatorList>(PdAdminMethod::kOperators, Bytes(), RequestDeadline()));
  findings_.operators = std::move(list.operators);
  findings_.pd_leader = parts_.pd->believed_leader();
  const Instant now = parts_.runtime.clock.Now();
  if (now < regions_due_) return regions_listed_;
  Result<PdOverview> overview = parts_.pd->Overview(RequestDeadline());
  regions_listed_ = overview.status();
  if (overview.ok()) {
    findings_.replicas = overview->replicas;
    stores_ = std::move(overview->stores);
    for (const StoreOverview& store : stores_) {
      if (store.condition() == StoreCondition::kTombstone) findings_.removed.insert(store.store);
    }
    findings_.regions = std::move(overview->regions);
    findings_.regions_at = now;
  }
  regions_due_ = now + kRestPerRegion * static_cast<int64_t>(findings_.regions.size());
  return regions_listed_;
}

void ClusterSurvey::QueryGarbageCollection() {
  findings_.gc.reset();
  findings_.follower.reset();
  findings_.gc_blockers.clear();
  if (!findings_.pd_reached.ok()) return;
  const Deadline deadline = RequestDeadline();
  Result<GcOverview> gc = parts_.pd->Call<GcOverview>(PdAdminMethod::kGc, Bytes(), deadline);
  if (gc.ok()) findings_.gc = *std::move(gc);
  // The leader may run a release that lacks these methods.
  const Result<GcOverview> newest = parts_.pd->Call<GcOverview>(PdAdminMethod::kNewestFollower, Bytes(), deadline);
  if (newest.ok() && !newest->services.empty()) findings_.follower = newest->services.front();
  Result<Sentences> blockers = parts_.pd->Call<Sentences>(TxnDriverMethod::kGcBlockers, Bytes(), deadline);
  if (blockers.ok()) findings_.gc_blockers = std::move(blockers->sentences);
}

void ClusterSurvey::QueryKeyspaceDeletions() {
  findings_.keyspaces = {};
  if (!findings_.pd_reached.ok()) return;
  // The leader may run a release that lacks this method.
  auto deletions = parts_.pd->Call<KeyspaceDeletions>(PdAdminMethod::kKeyspaceDeletions, Bytes(), RequestDeadline());
  if (deletions.ok()) findings_.keyspaces = *std::move(deletions);
}

void ClusterSurvey::ReadOwnReplica() {
  stores_.clear();
  findings_.regions.clear();
  findings_.regions_at = parts_.runtime.clock.Now();
  for (const auto& [id, peer] : parts_.store->peers()) {
    if (!peer->initialised()) continue;
    const StoreId leader = peer->Leader().store;
    findings_.regions.push_back({.region = peer->region(), .leader = leader});
  }
  std::ranges::sort(findings_.regions, {}, [](const RegionOverview& each) { return ByteView(each.region.begin); });
  std::map<StoreId, StoreOverview> stores;
  for (const RegionOverview& each : findings_.regions) {
    for (const RegionMember& member : each.region.members) {
      StoreOverview& store = stores[member.life.store];
      store.store = member.life.store;
      store.address = parts_.runtime.addresses.Find(NodeIdOf(store.store)).value_or("");
      ++store.replicas;
      store.leaders += store.store == each.leader ? 1 : 0;
    }
  }
  for (auto& [id, store] : stores) stores_.push_back(std::move(store));
}

std::vector<StoreFindings> ClusterSurvey::KnownStores() const {
  std::vector<StoreFindings> known;
  for (const StoreOverview& store : stores_) {
    if (store.condition() != StoreCondition::kTombstone) known.push_back({.overview = store});
  }
  if (!known.empty()) return known;
  // Nobody has described the cluster yet, which is when it matters most who still runs.
  for (const auto& [node, address] : parts_.runtime.addresses.all()) {
    if (!IsClientNode(node)) known.push_back({.overview = {.store = StoreId(node.value()), .address = address}});
  }
  return known;
}

void ClusterSurvey::QueryStores() {
  const Instant began = parts_.runtime.clock.Now();
  std::vector<StoreFindings> stores = KnownStores();
  ClusterHeat heat;
  Ask(stores, heat);
  const size_t known = stores.size();
  // The placement driver's leader may itself hold no data.
  std::set<StoreId> others = OtherVoters(stores);
  if (findings_.pd_leader.valid() && !stores_.empty() && std::ranges::count(stores, findings_.pd_leader, IdOf) == 0) {
    for (const auto& [node, address] : parts_.runtime.addresses.all()) {
      const StoreId store(node.value());
      if (!IsClientNode(node) && std::ranges::count(stores_, store, &StoreOverview::store) == 0) others.insert(store);
    }
  }
  for (const StoreId store : others) {
    const std::string address = parts_.runtime.addresses.Find(NodeIdOf(store)).value_or("");
    stores.push_back({.overview = {.store = store, .address = address}});
  }
  Ask(std::span(stores).subspan(known), heat);
  std::ranges::sort(stores, {}, IdOf);
  findings_.stores = std::move(stores);
  findings_.heat = std::move(heat);
  findings_.asked_for = parts_.runtime.clock.Now() - began;
}

void ClusterSurvey::Ask(std::span<StoreFindings> stores, ClusterHeat& heat) {
  clusterpb::InspectRequest inspect;
  inspect.set_activity(true);
  const Deadline deadline = RequestDeadline();
  Caller caller(parts_.runtime, parts_.rpc);
  std::vector<PendingCall> traffic_calls;
  std::vector<PendingCall> inspect_calls;
  for (const StoreFindings& store : stores) {
    const StoreId to = store.overview.store;
    traffic_calls.push_back(caller.Start(to, {TrafficMethod::kReport}, deadline));
    inspect_calls.push_back(caller.Start(to, {ClusterMethod::kInspect, inspect.SerializeAsString()}, deadline));
  }
  for (size_t i = 0; i < stores.size(); ++i) {
    const RpcReply traffic = traffic_calls[i].Get();
    const Result<TrafficReport> report = traffic.status.ok() ? DecodeTrafficReport(traffic.payload) : traffic.status;
    stores[i].reached = report.status();
    if (report.ok()) heat.Add(*report);
    const RpcReply inspected = inspect_calls[i].Get();
    if (report.ok() && inspected.status.code() != StatusCode::kVersionMismatch) stores[i].reached = inspected.status;
    if (!inspected.status.ok()) continue;
    auto process = ParseClusterMessage<clusterpb::ProcessInfo>(inspected.payload);
    if (process.ok()) stores[i].process = std::move(process).value();
  }
}

}  // namespace orrery
