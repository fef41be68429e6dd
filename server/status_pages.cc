#include "server/status_pages.h"

#include <fmt/core.h>

#include <charconv>
#include <nlohmann/json.hpp>

#include "api/protocol/http/health_pages.h"
#include "pd/service/pd_leader.h"
#include "raft/region/store/store.h"
#include "runtime/base/metrics.h"
#include "runtime/fiber/scheduler.h"
#include "runtime/process.h"
#include "runtime/runtime.h"
#include "server/config_knobs.h"
#include "server/health/catch_up_watch.h"
#include "server/page/cluster_page.h"
#include "server/readiness.h"
#include "server/version.h"

namespace orrery {
namespace {

constexpr char kIndex[] =
    "/health\n/ready\n/caught-up\n/status\n/metrics\n/config\n/debug/pprof/profile\n/debug/pprof/heap\n/ui\n";
constexpr uint32_t kProfileSecondsMax = 300;

nlohmann::json RegionsJson(const Store& store) {
  uint64_t led = 0;
  for (const auto& [region, peer] : store.peers()) led += peer->is_leader() ? 1 : 0;
  return {{"held", store.peers().size()}, {"led", led}};
}

nlohmann::json PdJson(const Store& store, const PdLeader* pd) {
  const auto found = store.peers().find(kPdRegion);
  if (pd == nullptr || found == store.peers().end()) return nullptr;
  const Peer& peer = *found->second;
  nlohmann::json json = {{"leads", pd->leads()}, {"leader_store", peer.Leader().store.value()}};
  for (const RegionMember& member : peer.region().members) json["members"].push_back(member.life.store.value());
  if (const Coordinator* coordinator = pd->coordinator(); coordinator != nullptr) {
    json["stores"] = coordinator->view().stores().size();
    json["regions"] = coordinator->view().regions().size();
    json["operators"] = coordinator->operators().under_way().size();
  }
  return json;
}

}  // namespace

HttpResponse StatusPages::Answer(const HttpRequest& request) const {
  if (const auto refusal = RefuseUnlessRead(request)) return *refusal;
  if (request.path == "/debug/pprof/profile") return Profile(request.query);
  if (auto response = parts_.cluster_page.Answer(request)) return std::move(*response);
  return Page(request.path);
}

HttpResponse StatusPages::Page(const std::string& path) const {
  if (path == "/health") return HealthResponse(parts_.stopping ? kProcessStopping : "");
  if (path == "/ready") return HealthResponse(ReadinessProblem());
  if (path == "/caught-up") {
    std::string problem = ReadinessProblem();
    if (problem.empty()) problem = parts_.readiness.AddressProblem();
    return HealthResponse(problem.empty() ? parts_.catch_up.Problem() : problem);
  }
  if (path == "/status") return HttpResponse{.content_type = "application/json", .body = Status()};
  if (path == "/config") return HttpResponse{.content_type = "application/json", .body = Config()};
  if (path == "/metrics") return MetricsResponse(parts_.metrics.Text());
  if (path == "/debug/pprof/heap") {
    Result<std::string> profile = parts_.node.store.parts().runtime.process.HeapProfile();
    if (profile.ok()) return HttpResponse{.body = *std::move(profile)};
    return HttpResponse{.status = 503, .body = std::string(profile.status().message()) + "\n"};
  }
  if (path == "/") return HttpResponse{.body = kIndex};
  return HttpResponse{.status = 404, .body = std::string("not found; available pages:\n") + kIndex};
}

std::string StatusPages::ReadinessProblem() const {
  return parts_.stopping ? std::string(kProcessStopping) : parts_.readiness.Problem();
}

Bytes StatusPages::Status() const {
  const Store& store = parts_.node.store;
  const auto tikv = parts_.config.doors.find(kTikvDoor);
  const nlohmann::json json = {
      {"cluster", parts_.config.cluster.value()},
      {"store", parts_.config.store.value()},
      {"incarnation", fmt::format("{:016x}", store.parts().self.incarnation.value())},
      {"address", EscapeLine(parts_.config.address)},
      {"tikv_address", tikv == parts_.config.doors.end() ? "" : EscapeLine(tikv->second)},
      {"version", kVersion},
      {"state", parts_.stopping ? "stopping" : "serving"},
      {"regions", RegionsJson(store)},
      {"placement_driver", PdJson(store, parts_.node.pd)},
  };
  return json.dump() + "\n";
}

/// Never the Redis password.
Bytes StatusPages::Config() const {
  StoreOptions options = parts_.config.options;
  const PlacementConfig& placement = parts_.config.placement;
  nlohmann::json json = {{"placement.split_bytes", placement.split_bytes},
                         {"placement.pd_members", placement.pd_members},
                         {"placement.leader_zones", placement.leader_zones},
                         {"placement.versions_kept_ms", placement.versions_kept / milliseconds(1)},
                         {"redis.redeliver_prefixes", parts_.config.redis_redeliver_prefixes},
                         {"redis.simple_layout", parts_.config.redis_simple_layout},
                         {"redis.spread_slots", parts_.config.redis_spread_slots},
                         {"redis.standalone", parts_.config.redis_standalone},
                         {"store.id", parts_.config.store.value()},
                         {"store.labels", placement.labels}};
  for (const ConfigKnob& knob : ConfigKnobs(options)) {
    const uint64_t value = knob.target.Get();
    json[std::string(knob.key)] = knob.target.is_flag() ? nlohmann::json(value != 0) : nlohmann::json(value);
  }
  return json.dump(2) + "\n";
}

HttpResponse StatusPages::Profile(const std::string& query) const {
  constexpr std::string_view kSeconds = "seconds=";
  uint32_t span = query.empty() ? 30 : 0;
  const char* const end = query.data() + query.size();
  if (query.starts_with(kSeconds) && std::from_chars(query.data() + kSeconds.size(), end, span).ptr != end) span = 0;
  if (span == 0 || span > kProfileSecondsMax) {
    return HttpResponse{.status = 400, .body = fmt::format("the query must be seconds=1 to {}\n", kProfileSecondsMax)};
  }
  Runtime& runtime = parts_.node.store.parts().runtime;
  const orrery::Status begun = runtime.process.BeginCpuProfile();
  if (!begun.ok()) return HttpResponse{.status = 503, .body = std::string(begun.message()) + "\n"};
  runtime.scheduler.SleepFor(seconds(span));
  return HttpResponse{.content_type = "application/octet-stream", .body = runtime.process.EndCpuProfile()};
}

}  // namespace orrery
