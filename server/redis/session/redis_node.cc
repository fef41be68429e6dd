#include "server/redis/session/redis_node.h"

#include <optional>

#include "api/protocol/http/health_pages.h"
#include "api/protocol/http/http_door.h"
#include "runtime/base/metrics.h"
#include "runtime/base/request_stats.h"
#include "runtime/clock.h"
#include "runtime/fiber/domain.h"
#include "runtime/process.h"
#include "runtime/runtime.h"
#include "server/redis/data/embedded_storage.h"
#include "server/redis/session/service.h"

namespace orrery {
namespace {

constexpr Duration kDrainPatience = seconds(5);

class RedisNode final : public Node {
 public:
  RedisNode(Runtime& runtime, const RedisNodeOptions& options) : runtime_(runtime), options_(options) {
    main_ = runtime_.domain.Spawn("main", [this] {
      const Status opened = Open();
      if (!opened.ok()) runtime_.process.Exit(opened);
    });
  }

  void RequestStop() override {
    if (stopper_.running()) return;
    stopper_ = runtime_.domain.Spawn("stop", [this] {
      if (redis_) redis_->Drain(Deadline::After(runtime_.clock.Now(), kDrainPatience));
      if (core_) core_->RepairSmallFiles();
      runtime_.process.Exit(Status::Ok());
    });
  }

 private:
  /// Under the names that a store has for them.
  std::string MetricsPage() const {
    constexpr double kSecondsPerMicro = 1e-6;
    MetricsText text;
    const auto add_commands = [&](auto RequestStats::Method::*what) {
      for (const auto& [name, stats] : requests_.methods())
        text.Add(stats.*what, {{"method", name}, {"protocol", "redis"}});
    };
    text.Histograms("orrery_request_seconds", "Time from the arrival of a command to its reply.", kSecondsPerMicro);
    add_commands(&RequestStats::Method::micros);
    text.Counter("orrery_request_errors_total", "Commands that returned an error.");
    add_commands(&RequestStats::Method::errors);
    if (redis_) redis_->WriteMetrics(text);
    if (core_) core_->WriteMetrics(text);
    runtime_.process.WriteMetrics(text);
    return std::move(text).Take();
  }

  HttpResponse StatusPage(const HttpRequest& request) const {
    if (const auto refusal = RefuseUnlessRead(request)) return *refusal;
    if (request.path == "/metrics") return MetricsResponse(MetricsPage());
    if (request.path != "/health" && request.path != "/ready") {
      return HttpResponse{.status = request.path == "/" ? 200 : 404, .body = "/health\n/ready\n/metrics\n"};
    }
    if (stopper_.running()) return HealthResponse(kProcessStopping);
    return HealthResponse(redis_ ? "" : kProcessStarting);
  }

  Status Open() {
    if (!options_.status_address.empty()) {
      const auto page = [this](const HttpRequest& request) { return StatusPage(request); };
      ORRERY_ASSIGN_OR_RETURN(http_, HttpDoor::Open(runtime_, options_.status_address, page));
    }
    ORRERY_ASSIGN_OR_RETURN(core_, embedded::Core::Open(runtime_, options_.database));
    if (options_.backup.open_location) {
      backups_ = std::make_unique<EmbeddedRedisBackups>(*core_, options_.backup);
      ORRERY_RETURN_IF_ERROR(backups_->Open());
    }
    redis_.emplace(RedisService::Parts{.runtime = runtime_,
                                       .storage = NewEmbeddedRedisStorage(*core_, backups_.get()),
                                       .address = options_.address,
                                       .password = options_.password,
                                       .redeliver_prefixes = options_.redeliver_prefixes,
                                       .requests = &requests_});
    return redis_->Open();
  }

  Runtime& runtime_;
  const RedisNodeOptions options_;
  std::unique_ptr<embedded::Core> core_;
  std::unique_ptr<EmbeddedRedisBackups> backups_;
  RequestStats requests_;
  std::optional<RedisService> redis_;
  std::unique_ptr<HttpDoor> http_;
  Task main_;
  Task stopper_;
};

}  // namespace

std::unique_ptr<Node> CreateRedisNode(Runtime& runtime, const RedisNodeOptions& options) {
  return std::make_unique<RedisNode>(runtime, options);
}

}  // namespace orrery
