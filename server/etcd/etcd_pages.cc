#include "server/etcd/etcd_pages.h"

#include <fmt/core.h>

#include "api/protocol/http/health_pages.h"
#include "runtime/base/assert.h"
#include "runtime/clock.h"
#include "runtime/runtime.h"
#include "server/etcd/etcd_member.h"

namespace orrery {
namespace {

constexpr Duration kEtcdHealthTimeout = seconds(2);
/// etcd's cluster version has no patch level.
constexpr char kLikeEtcdCluster[] = "3.4.0";

}  // namespace

bool EtcdPages::Has(std::string_view path) {
  return path == "/version" || path == "/health" || path == "/livez" || path == "/readyz";
}

HttpResponse EtcdPages::Answer(const HttpRequest& request) {
  ORRERY_ASSERT(Has(request.path));
  if (const auto refusal = RefuseUnlessRead(request)) return *refusal;
  if (request.path == "/version") {
    return {.content_type = "application/json",
            .body = fmt::format(R"({{"etcdserver":"{}","etcdcluster":"{}"}})", kLikeEtcd, kLikeEtcdCluster)};
  }
  if (request.path != "/health") return RunChecks(request);
  const bool is_healthy = QueryValue(request.query, "serializable") == "true" || ReadsLinearizably();
  return {.status = is_healthy ? 200 : 503,
          .content_type = "application/json",
          .body = fmt::format(R"({{"health":"{}"}})", is_healthy)};
}

/// The replica is in memory, so a member that answers can read it.
HttpResponse EtcdPages::RunChecks(const HttpRequest& request) {
  const std::string parameters = "&" + request.query + "&";
  const auto has = [&parameters](std::string_view text) { return parameters.find(text) != std::string::npos; };
  std::string lines = "[+]serializable_read ok\n";
  if (request.path == "/readyz" && !has("&exclude=linearizable_read&")) {
    if (!ReadsLinearizably())
      return {.status = 503, .body = lines + "[-]linearizable_read failed: no leader answers\n"};
    lines += "[+]linearizable_read ok\n";
  }
  return {.body = (has("&verbose&") || has("&verbose=") ? lines : "") + "ok\n"};
}

bool EtcdPages::ReadsLinearizably() {
  const Deadline deadline = Deadline::After(member_.parts().runtime.clock.Now(), kEtcdHealthTimeout);
  if (!member_.KnowsLeader()) return false;
  const MutexLock lock(reading_);
  etcdcallpb::Call call;
  call.mutable_range()->set_key("health");
  call.mutable_range()->set_count_only(true);
  return !deadline.PassedAt(member_.parts().runtime.clock.Now()) && member_.Execute(call, deadline).ok();
}

}  // namespace orrery
