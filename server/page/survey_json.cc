#include "server/page/survey_json.h"

#include <fmt/core.h>

#include <nlohmann/json.hpp>

#include "api/keys/keys.h"
#include "runtime/base/escape.h"
#include "runtime/fiber/long_work.h"

namespace orrery {
namespace {

using Json = nlohmann::json;

constexpr size_t kShownKeyBytes = 128;
constexpr size_t kShownHotKeys = 10;
constexpr size_t kShownOperators = 50;
constexpr size_t kShownSlowRequests = 50;
constexpr size_t kWorkUnitsPerRegion = 10;

Json KeyJson(const DataKey& key) {
  Json json = {{"kind", key.kind}, {"key", Printable(key.key, kShownKeyBytes)}};
  if (key.keyspace != 0) json["keyspace"] = key.keyspace;
  if (key.database != 0) json["database"] = key.database;
  return json;
}

/// Null: the key space begins or ends here.
Json BorderJson(ByteView border) {
  if (border.empty()) return nullptr;
  const bool starts_txn = border == Memcomparable(Bytes(1, static_cast<char>(KeyMode::kTransactional)));
  return KeyJson(starts_txn ? DataKey{.kind = "txn", .key = {}} : DataKey::OfRow(border));
}

std::string ErrorText(const Status& status) {
  return status.ok() ? "" : EscapeLine(status.ToString());
}

/// Running ones first, then the newest.
Json OperatorsJson(const std::vector<OperatorOverview>& operators) {
  Json json = Json::array();
  for (auto each = operators.rbegin(); each != operators.rend() && json.size() < kShownOperators; ++each) {
    json.push_back({{"region", ToString(each->region)},
                    {"reason", EscapeLine(each->reason)},
                    {"state", EscapeLine(each->state)},
                    {"detail", EscapeLine(each->words)},
                    {"age_ms", each->age / milliseconds(1)}});
  }
  return json;
}

/// The hottest, then the other limited ones.
Json HotKeysJson(const ClusterFindings& findings) {
  auto keys = Hottest(findings.heat.keys, kShownHotKeys);
  for (const auto& [key, limit] : findings.heat.limits) {
    if (std::ranges::count(keys, key, &std::pair<DataKey, RequestRate>::first) > 0) continue;
    const auto rate = findings.heat.keys.find(key);
    keys.emplace_back(key, rate == findings.heat.keys.end() ? RequestRate() : rate->second);
  }
  Json json = Json::array();
  for (const auto& [key, rate] : keys) {
    const auto limit = findings.heat.limits.find(key);
    json.push_back({{"key", KeyJson(key)},
                    {"region", ToString(key.kind == "unknown" ? RegionId() : findings.RegionOf(key.Row()))},
                    {"reads", rate.reads},
                    {"writes", rate.writes},
                    {"limit", limit == findings.heat.limits.end() ? 0 : limit->second}});
  }
  return json;
}

/// The newest first.
Json SlowRequestsJson(const std::vector<StoreFindings>& stores) {
  std::vector<std::pair<StoreId, const clusterpb::SlowRequest*>> all;
  for (const StoreFindings& store : stores) {
    if (!store.process) continue;
    for (const clusterpb::SlowRequest& slow : store.process->activity().slow_requests()) {
      all.emplace_back(store.overview.store, &slow);
    }
  }
  std::ranges::stable_sort(all, {}, [](const auto& each) { return each.second->age_ms(); });
  all.resize(std::min(all.size(), kShownSlowRequests));
  Json json = Json::array();
  for (const auto& [store, slow] : all) {
    json.push_back({{"store", ToString(store)},
                    {"request", EscapeLine(slow->request())},
                    {"stages", EscapeLine(slow->stages())},
                    {"took_ms", slow->took_ms()},
                    {"age_ms", slow->age_ms()}});
  }
  return json;
}

Json RegionJson(const RegionOverview& each) {
  const Region& region = each.region;
  Json json = {{"id", ToString(region.id)},       {"start", BorderJson(region.begin)},
               {"version", region.epoch.version}, {"conf_version", region.epoch.conf_version},
               {"leader", ToString(each.leader)}, {"voters", Json::array()},
               {"bytes", each.size_bytes}};
  for (const RegionMember& member : region.members) {
    json[member.learner ? "learners" : "voters"].push_back(ToString(member.life.store));
  }
  if (!each.doing.empty()) json["doing"] = EscapeLine(each.doing);
  return json;
}

}  // namespace

Json StoreJson(const StoreFindings& store) {
  const StoreOverview& overview = store.overview;
  Json json = {{"id", ToString(overview.store)},
               {"address", EscapeLine(overview.address)},
               {"state", EscapeLine(overview.state)},
               {"error", ErrorText(store.reached)},
               {"replicas", overview.replicas},
               {"leaders", overview.leaders},
               {"capacity_bytes", overview.capacity_bytes},
               {"free_bytes", overview.free_bytes}};
  if (!store.process) return json;
  json["version"] = EscapeLine(store.process->software());
  json["uptime_ms"] = store.process->uptime_ms();
  if (!store.process->has_activity()) return json;
  const clusterpb::Activity& activity = store.process->activity();
  json["disk_slow"] = activity.disk_slow();
  json["space_level"] = activity.space_level();
  json["capacity_bytes"] = activity.capacity_bytes();
  json["free_bytes"] = activity.free_bytes();
  for (const clusterpb::Link& link : activity.links()) {
    json["links"][std::to_string(link.store())] = {
        {"works", link.works()}, {"relay", std::to_string(link.relay())}, {"round_trip_us", link.round_trip_us()}};
  }
  return json;
}

Json ProblemsJson(const std::vector<Problem>& problems) {
  Json json = Json::array();
  for (const Problem& problem : problems) {
    json.push_back({{"severity", SeverityName(problem.severity)},
                    {"kind", problem.kind},
                    {"text", problem.text},
                    {"remedy", problem.remedy}});
  }
  return json;
}

Bytes HistoryJson(const std::map<StoreId, clusterpb::History>& histories) {
  Bytes text = "{";
  for (const auto& [store, history] : histories) {
    text += fmt::format(R"({}"{}":[)", text.size() == 1 ? "" : ",", store.value());
    for (const clusterpb::HistorySample& each : history.samples()) {
      text += fmt::format(R"({}{{"age_ms":{},"span_ms":{},"requests":{},"errors":{},"median_us":{},"p99_us":{},)"
                          R"("cpu_ms":{},"resident_bytes":{},"round_trip_us":{}}})",
                          text.back() == '[' ? "" : ",", each.age_ms(), each.span_ms(), each.requests(), each.errors(),
                          each.median_us(), each.p99_us(), each.cpu_ms(), each.resident_bytes(), each.round_trip_us());
      YieldAfterWork();
    }
    text += ']';
  }
  return text + '}';
}

Bytes ClusterJson(const ClusterFindings& findings, uint64_t regions_version, Instant now) {
  Json json = {{"cluster", ToString(findings.cluster)},
               {"self", ToString(findings.self)},
               {"pd", nullptr},
               {"regions_version", fmt::format("{:016x}", regions_version)},
               {"regions_age_ms", findings.regions_at ? Json((now - *findings.regions_at) / milliseconds(1)) : Json()},
               {"problems", ProblemsJson(Diagnose(findings))},
               {"stores", Json::array()},
               {"operators", OperatorsJson(findings.operators)},
               {"hot_keys", HotKeysJson(findings)},
               {"region_loads", Json::object()},
               {"slow_requests", SlowRequestsJson(findings.stores)}};
  if (findings.has_pd) {
    json["pd"] = {{"leader", ToString(findings.pd_leader)}, {"error", ErrorText(findings.pd_reached)}};
  }
  for (const StoreFindings& store : findings.stores) json["stores"].push_back(StoreJson(store));
  for (const auto& [region, rate] : findings.heat.regions) {
    json["region_loads"][ToString(region)] = {{"reads", rate.reads}, {"writes", rate.writes}};
  }
  return json.dump();
}

Bytes RegionsJson(const std::vector<RegionOverview>& regions) {
  Bytes text = "[";
  for (size_t i = 0; i < regions.size(); ++i) {
    Json json = RegionJson(regions[i]);
    const Bytes& end = regions[i].region.end;
    if (i + 1 == regions.size() || regions[i + 1].region.begin != end) json["end"] = BorderJson(end);
    text.append(i == 0 ? "" : ",").append(json.dump());
    YieldAfterWork(kWorkUnitsPerRegion);
  }
  text += ']';
  return text;
}

}  // namespace orrery
