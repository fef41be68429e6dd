// What is asked over HTTP/1 at the addresses of the placement driver: JSON with the names that its own pages have.

#include <fmt/chrono.h>

#include <algorithm>
#include <charconv>
#include <map>
#include <nlohmann/json.hpp>

#include "api/protocol/http/http_fetch.h"
#include "api/traffic_api.h"
#include "client/caller.h"
#include "runtime/base/hex.h"
#include "runtime/clock.h"
#include "runtime/runtime.h"
#include "server/tikv/resolved_timestamp.h"
#include "server/tikv/tikv_pd_add.h"

namespace orrery {
namespace {

using Json = nlohmann::json;

constexpr std::string_view kRoot = "/pd/api/v1/";
constexpr std::string_view kRegionById = "region/id/";
/// Behind the query of a request that another member passes on: it goes no further.
constexpr std::string_view kPassedOn = "passed_on";
constexpr Duration kPassOnPatience = seconds(3);
constexpr Duration kPingPatience = seconds(1);
constexpr size_t kPageBytesMax = size_t{256} << 20;

HttpResponse JsonPage(Bytes json) {
  return {.content_type = "application/json; charset=UTF-8", .body = std::move(json)};
}

/// With spaces and line ends: scripts look for `"state_name": "Up"`.
Bytes Text(const Json& json) {
  return json.dump(2, ' ', false, Json::error_handler_t::replace) + "\n";
}

std::string SizeOf(uint64_t bytes) {
  constexpr const char* kUnits[] = {"B", "KiB", "MiB", "GiB", "TiB", "PiB"};
  auto size = static_cast<double>(bytes);
  size_t unit = 0;
  for (; size >= 1024 && unit + 1 < std::size(kUnits); ++unit) size /= 1024;
  return fmt::format("{:.4g}{}", size, kUnits[unit]);
}

uint64_t MebibytesOf(uint64_t bytes) {
  return std::max<uint64_t>(bytes >> 20, 1);
}

Json PeerJson(const RegionMember& member) {
  Json json = {{"id", member.peer.value()},
               {"store_id", member.life.store.value()},
               {"role_name", member.learner ? "Learner" : "Voter"}};
  if (!member.learner) return json;
  json["role"] = static_cast<int>(metapb::PeerRole::Learner);
  json["is_learner"] = true;
  return json;
}

Json MemberJson(const pdpb::Member& member) {
  return {{"name", member.name()},
          {"member_id", member.member_id()},
          {"client_urls", Json::array({member.client_urls(0)})},
          {"peer_urls", Json::array({member.peer_urls(0)})},
          {"binary_version", std::string("v") + kLikeTikv}};
}

const char* StateNameOf(StoreCondition condition) {
  switch (condition) {
    case StoreCondition::kUp: return "Up";
    case StoreCondition::kSilent: return "Disconnected";
    case StoreCondition::kDown: return "Down";
    case StoreCondition::kDraining: return "Offline";
    default: return "Tombstone";
  }
}

/// Without "state=" in the query those that are not gone for good.
bool IsWanted(metapb::StoreState state, const std::string& query) {
  if (query.find("state=") == std::string::npos) return state != metapb::StoreState::Tombstone;
  return query.find("state=" + std::to_string(static_cast<int>(state))) != std::string::npos;
}

Json StoreJson(const metapb::Store& store, const char* state_name, int64_t heard_nanos) {
  Json json = {{"id", store.id()},
               {"address", store.address()},
               {"version", store.version()},
               {"last_heartbeat", heard_nanos},
               {"node_state", static_cast<int>(store.node_state())},
               {"state_name", state_name}};
  if (store.state() != metapb::StoreState::Up) json["state"] = static_cast<int>(store.state());
  for (const metapb::StoreLabel& label : store.labels()) {
    json["labels"].push_back({{"key", label.key()}, {"value", label.value()}});
  }
  return json;
}

Json RegionJson(const RegionReport& report, const TikvKeys& keys) {
  const Region& region = report.region;
  Json json = {{"id", region.id.value()},
               {"start_key", UpperHex(keys.Border(region.begin))},
               {"end_key", UpperHex(keys.Border(region.end))},
               {"epoch", {{"conf_ver", region.epoch.conf_version}, {"version", region.epoch.version}}},
               {"approximate_size", MebibytesOf(report.size_bytes)},
               {"approximate_keys", report.keys}};
  for (const RegionMember& member : region.members) {
    json["peers"].push_back(PeerJson(member));
    if (report.IsPending(member.peer)) json["pending_peers"].push_back(PeerJson(member));
    const seconds silent = report.SilentSince(member.peer);
    if (silent > seconds(0)) {
      json["down_peers"].push_back({{"peer", PeerJson(member)}, {"down_seconds", silent.count()}});
    }
  }
  if (const RegionMember* leader = report.Leader()) json["leader"] = PeerJson(*leader);
  return json;
}

/// nullopt unless all of `text` is a number.
std::optional<uint64_t> IdIn(std::string_view text) {
  uint64_t id = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), id);
  return error == std::errc() && end == text.data() + text.size() ? std::optional(id) : std::nullopt;
}

}  // namespace

HttpResponse TikvPd::Page(const HttpRequest& request) {
  if (!request.path.starts_with(kRoot)) return {.status = 404, .body = "404 page not found\n"};
  if (request.method != "GET") return {.status = 405, .body = "only GET is allowed\n"};
  std::string_view name = std::string_view(request.path).substr(kRoot.size());
  if (name.starts_with("/region/")) name.remove_prefix(1);  // TiDB sends two slashes.
  if (name == "ping") return JsonPage({});
  if (name == "version") return JsonPage(Text({{"version", std::string("v") + kLikeTikv}}));
  if (name == "status") return JsonPage(StatusPage());
  if (name == "members") return JsonPage(MembersPage());
  if (name == "health") return JsonPage(HealthPage());
  if (name == "config/cluster-version") return JsonPage(Text(kLikeTikv));
  if (name == "min-resolved-ts") return JsonPage(ResolvedPage(request.query));
  const bool is_region = name.starts_with(kRegionById);
  const bool is_hot = name == "hotspot/regions/read" || name == "hotspot/regions/write";
  if (name != "stores" && name != "regions" && !is_region && !is_hot)
    return {.status = 404, .body = "404 page not found\n"};
  // After an election the leader hears soon who leads the regions.
  if ((name == "regions" || is_region) && parts_.leader.leads()) AwaitLeaders(keys_.begin(), keys_.end()).IgnoreError();
  if (!parts_.leader.leads()) return AskLeader(request);
  if (is_region) return RegionPage(name.substr(kRegionById.size()));
  if (is_hot) return JsonPage(HotRegionsPage(name.ends_with("write")));
  return JsonPage(name == "stores" ? StoresPage(request.query) : RegionsPage());
}

/// Any member may be asked for what only the leader knows.
HttpResponse TikvPd::AskLeader(const HttpRequest& request) {
  pdpb::GetMembersResponse members;
  const Status known = GetMembers({}, members);
  const bool passed_on = request.query.ends_with(kPassedOn);
  if (!known.ok() || !members.has_leader() || passed_on) return {.status = 503, .body = "no leader\n"};
  std::string target = request.path + "?" + request.query;
  if (!request.query.empty()) target += "&";
  target += kPassedOn;
  const std::string& url = members.leader().client_urls(0);
  const Deadline deadline = Deadline::After(parts_.runtime.clock.Now(), kPassOnPatience);
  Result<HttpResponse> page =
      FetchPage(parts_.runtime, url.substr(url.find("//") + 2), target, kPageBytesMax, deadline);
  if (page.ok()) return std::move(page).value();
  return {.status = 503, .body = "the leader does not respond: " + page.status().ToString() + "\n"};
}

Bytes TikvPd::StatusPage() const {
  return Text({{"version", std::string("v") + kLikeTikv},
               {"build_ts", ""},
               {"git_hash", ""},
               {"start_timestamp", began_.nanos / 1'000'000'000}});
}

Bytes TikvPd::MembersPage() {
  pdpb::GetMembersResponse members;
  Json json = {{"header", {{"cluster_id", parts_.config.cluster.value()}}}, {"members", Json::array()}};
  if (!GetMembers({}, members).ok()) return Text(json);
  for (const pdpb::Member& member : members.members()) json["members"].push_back(MemberJson(member));
  if (members.has_leader()) json["leader"] = json["etcd_leader"] = MemberJson(members.leader());
  return Text(json);
}

Bytes TikvPd::HealthPage() {
  Json json = Json::array();
  for (const Member& member : ReachableMembers().value_or(std::vector<Member>())) {
    const Deadline deadline = Deadline::After(parts_.runtime.clock.Now(), kPingPatience);
    const std::string address = member.url.substr(member.url.find("//") + 2);
    const bool answers = member.store == parts_.config.store ||
                         FetchPage(parts_.runtime, address, "/pd/api/v1/ping", kPageBytesMax, deadline).ok();
    json.push_back({{"name", "store-" + ToString(member.store)},
                    {"member_id", member.store.value()},
                    {"client_urls", Json::array({member.url})},
                    {"health", answers}});
  }
  return Text(json);
}

/// Requires: this process leads.
Bytes TikvPd::StoresPage(const std::string& query) const {
  const ClusterView& view = parts_.leader.coordinator()->view();
  struct Sizes {
    uint64_t held = 0;
    uint64_t led = 0;
  };
  std::map<StoreId, Sizes> sizes;
  view.regions().VisitFrom("", [&sizes](const RegionReport& report) {
    const uint64_t size = MebibytesOf(report.size_bytes);
    for (const RegionMember& member : report.region.members) sizes[member.life.store].held += size;
    if (const RegionMember* leader = report.Leader()) sizes[leader->life.store].led += size;
    return true;
  });
  Json stores = Json::array();
  for (const auto& [id, store] : view.stores()) {
    const metapb::Store proto = ToProto(id, store.record);
    if (!IsWanted(proto.state(), query)) continue;
    const int64_t heard = parts_.runtime.clock.WallNow().nanos - store.silent.count();
    Json status = {{"leader_count", store.report.leaders},
                   {"leader_weight", 1},
                   {"leader_size", sizes[id].led},
                   {"region_count", store.report.replicas},
                   {"region_weight", 1},
                   {"region_size", sizes[id].held},
                   {"last_heartbeat_ts", fmt::format("{:%Y-%m-%dT%H:%M:%SZ}", fmt::gmtime(heard / 1'000'000'000))}};
    if (store.report.capacity_bytes > 0) {  // Else it is not known.
      status["capacity"] = SizeOf(store.report.capacity_bytes);
      status["available"] = SizeOf(store.report.free_bytes);
    }
    stores.push_back(
        {{"store", StoreJson(proto, StateNameOf(ConditionOf(store, view.config())), heard)}, {"status", status}});
  }
  const size_t count = stores.size();
  return Text({{"count", count}, {"stores", std::move(stores)}});
}

/// Requires: this process leads.
Bytes TikvPd::RegionsPage() const {
  Json regions = Json::array();
  parts_.leader.coordinator()->view().regions().VisitFrom(keys_.begin(), [&](const RegionReport& report) {
    if (!keys_.Sees(report.region)) return false;
    regions.push_back(RegionJson(report, keys_));
    return true;
  });
  const size_t count = regions.size();
  return Text({{"count", count}, {"regions", std::move(regions)}});
}

/// Requires: this process leads.
HttpResponse TikvPd::RegionPage(std::string_view id) const {
  const std::optional<uint64_t> number = IdIn(id);
  if (!number) return {.status = 400, .body = "the id of a region is a number\n"};
  const RegionReport* const report = parts_.leader.coordinator()->view().regions().Find(RegionId(*number));
  return JsonPage(Text(report != nullptr && keys_.Sees(report->region) ? RegionJson(*report, keys_) : Json()));
}

/// Stores count requests, not bytes. One that does not answer is left out. Requires: this process leads.
Bytes TikvPd::HotRegionsPage(bool writes) {
  const Deadline deadline = Deadline::After(parts_.runtime.clock.Now(), kPingPatience);
  std::vector<StoreId> stores;
  for (const auto& [id, store] : parts_.leader.coordinator()->view().stores()) {
    if (store.report.leaders > 0) stores.push_back(id);
  }
  Json by_leader = Json::object();
  for (const auto& [id, report] :
       Caller(parts_.runtime, parts_.rpc).CallAll(stores, {TrafficMethod::kReport}, deadline, DecodeTrafficReport)) {
    if (!report.ok() || !parts_.leader.leads()) continue;
    for (const HotRegion& hot : report->regions) {
      const RegionReport* const known = parts_.leader.coordinator()->view().regions().Find(hot.region);
      const uint64_t requests = writes ? hot.writes : hot.reads;
      if (requests == 0 || known == nullptr || !keys_.Sees(known->region)) continue;
      const uint64_t rate = 1 + (requests - 1) / static_cast<uint64_t>(std::max(report->window, seconds(1)).count());
      by_leader[ToString(id)]["statistics"].push_back(
          {{"store_id", id.value()}, {"region_id", hot.region.value()}, {"hot_degree", rate}, {"flow_query", rate}});
    }
  }
  return Text({{"as_leader", std::move(by_leader)}, {"as_peer", Json::object()}});
}

/// "scope=cluster" or "scope=1,2" asks for stores too. The cluster's minimum holds for each.
Bytes TikvPd::ResolvedPage(const std::string& query) {
  constexpr std::string_view kScope = "scope=";
  const uint64_t resolved = parts_.resolved.Get().value();
  Json json = {{"is_real_time", true}, {"min_resolved_ts", resolved}, {"persist_interval", "1s"}};
  const PdState* const state = State();
  if (!query.starts_with(kScope) || state == nullptr) return Text(json);
  const std::string named = "," + query.substr(kScope.size()) + ",";
  for (const auto& [id, store] : state->stores()) {
    if (named == ",cluster," || named.find("," + ToString(id) + ",") != std::string::npos)
      json["stores_min_resolved_ts"][ToString(id)] = resolved;
  }
  return Text(json);
}

}  // namespace orrery
