#include "server/page/cluster_page.h"

#include <fmt/core.h>

#include "api/keys/keys.h"
#include "api/protocol/http/health_pages.h"
#include "client/caller.h"
#include "runtime/base/hex.h"
#include "runtime/base/parse_digits.h"
#include "runtime/base/probe.h"
#include "runtime/base/random.h"
#include "runtime/clock.h"
#include "runtime/runtime.h"
#include "server/page/survey_json.h"
#include "server/redis/data/layout.h"
#include "server/web/cluster/files.h"
#include "server/web/style.h"

namespace orrery {
namespace {

constexpr char kPageHeaders[] =
    "Content-Security-Policy: default-src 'none'; script-src 'self'; style-src 'self'; connect-src 'self'; "
    "img-src data:; base-uri 'none'; form-action 'none'; frame-ancestors 'none'; require-trusted-types-for 'script'\r\n"
    "X-Content-Type-Options: nosniff\r\n"
    "Cross-Origin-Resource-Policy: same-origin\r\n"
    "Cache-Control: no-store\r\n";

constexpr char kCertificateNeeded[] =
    "access denied: this cluster shows its keys only to holders of a certificate. Set tls.status and tls.ca and give "
    "the browser one, or set auth.required and log in as an administrator\n";

std::optional<HttpResponse> PageFile(std::string_view path) {
  const auto file = [](const char* type, std::string_view text) {
    return HttpResponse{.content_type = fmt::format("text/{}; charset=utf-8", type), .body = Bytes(text)};
  };
  if (path == "/ui") return file("html", kClusterPageHtml);
  if (path == "/ui/") return HttpResponse{.status = 301, .body = {}, .headers = "Location: ../ui\r\n"};
  if (path == "/ui/style.css") return file("css", kWebStyle);
  if (path == "/ui/page.css") return file("css", kClusterPageCss);
  if (path == "/ui/page.js") return file("javascript", kClusterPageScript);
  if (path == "/ui/region_map.js") return file("javascript", kRegionMapScript);
  if (path == "/ui/charts.js") return file("javascript", kClusterChartsScript);
  if (path == "/ui/render.js") return file("javascript", kClusterRenderScript);
  return std::nullopt;
}

HttpResponse JsonResponse(Bytes body) {
  return {.content_type = "application/json", .body = std::move(body)};
}

Result<DataKey> ParseKeyQuery(std::string_view query) {
  DataKey key{.kind = std::string(QueryValue(query, "kind").value_or("raw")), .key = {}};
  const bool is_redis = key.kind == "redis";
  if (!is_redis && key.kind != "raw" && key.kind != "txn") {
    return Status(StatusCode::kInvalidArgument, "kind must be raw, txn or redis");
  }
  uint32_t& number = is_redis ? key.database : key.keyspace;
  const uint32_t number_max = is_redis ? kRedisDatabases - 1 : kKeyspaceMax;
  number = ParseDigits<uint32_t>(QueryValue(query, "number").value_or("0")).value_or(UINT32_MAX);
  if (number > number_max) {
    return Status(StatusCode::kInvalidArgument,
                  fmt::format("the {} must be a number from 0 to {}", is_redis ? "database" : "keyspace", number_max));
  }
  const std::optional<std::string_view> hex = QueryValue(query, "key");
  std::optional<Bytes> bytes = hex ? FromHex(*hex) : std::nullopt;
  if (!bytes) return Status(StatusCode::kInvalidArgument, "key must be given in hexadecimal");
  key.key = *std::move(bytes);
  return key;
}

}  // namespace

std::optional<HttpResponse> ClusterPage::Answer(const HttpRequest& request) {
  std::optional<HttpResponse> response = Route(request);
  if (!response) return std::nullopt;
  response->headers += kPageHeaders;
  // The status address serves few connections at a time, and open tabs must not keep health checks waiting.
  response->closes = true;
  return response;
}

std::optional<HttpResponse> ClusterPage::Route(const HttpRequest& request) {
  const std::string& path = request.path;
  if (path != "/ui/cluster" && path != "/ui/regions" && path != "/ui/locate" && path != "/ui/history")
    return PageFile(path);
  if (needs_certificate_ && request.certificate == nullptr)
    return HttpResponse{.status = 403, .body = kCertificateNeeded};
  if (path == "/ui/locate") return Locate(request.query);
  Refresh();
  if (path == "/ui/history") return JsonResponse(History());
  if (path == "/ui/regions") return JsonResponse(regions_json_);
  const Duration age = runtime_.clock.Now() - *surveyed_at_;
  return JsonResponse(fmt::format(R"({{"age_ms":{},"survey":{}}})", age / milliseconds(1), cluster_json_));
}

bool ClusterPage::IsYoungerThan(Duration age) const {
  return surveyed_at_ && runtime_.clock.Now() - *surveyed_at_ < age;
}

/// Suspends.
void ClusterPage::Refresh() {
  if (IsYoungerThan(surveying_.locked() ? kUsableFor : kFreshFor)) return;
  const MutexLock lock(surveying_);
  if (IsYoungerThan(kFreshFor)) return;
  ORRERY_PROBE(runtime_.probes, "server.page.survey");
  survey_.Run();
  const ClusterFindings& findings = survey_.findings();
  if (findings.regions_at != regions_at_) {
    ORRERY_PROBE(runtime_.probes, "server.page.regions_listed");
    regions_json_ = RegionsJson(findings.regions);
    regions_version_ = Hash64(regions_json_);
    regions_at_ = findings.regions_at;
  }
  const Instant now = runtime_.clock.Now();
  cluster_json_ = ClusterJson(findings, regions_version_, now);
  surveyed_at_ = now;
}

/// Of the stores that answered the survey. Suspends.
Bytes ClusterPage::History() {
  const Deadline deadline = Deadline::After(runtime_.clock.Now(), ClusterSurvey::kPatience);
  std::vector<StoreId> stores;
  for (const StoreFindings& store : survey_.findings().stores) {
    if (store.activity() != nullptr) stores.push_back(store.overview.store);
  }
  std::map<StoreId, clusterpb::History> histories;
  for (auto& [store, history] :
       Caller(runtime_, rpc_)
           .CallAll(stores, {ClusterMethod::kHistory}, deadline, ParseClusterMessage<clusterpb::History>)) {
    if (history.ok()) histories[store] = *std::move(history);
  }
  return HistoryJson(histories);
}

/// Suspends.
HttpResponse ClusterPage::Locate(std::string_view query) {
  const Result<DataKey> key = ParseKeyQuery(query);
  if (!key.ok()) return {.status = 400, .body = std::string(key.status().message()) + "\n"};
  const Bytes row = key->Row();
  Refresh();
  const RegionId region = survey_.findings().RegionOf(row);
  if (!region.valid()) return {.status = 404, .body = "no known region holds this key\n"};
  return JsonResponse(fmt::format(R"({{"region":"{}"}})", region.value()));
}

}  // namespace orrery
