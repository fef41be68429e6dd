#include "server/health/health_monitor.h"

#include <map>
#include <utility>

#include "api/kv_api.h"
#include "raft/region/store/store.h"
#include "runtime/base/metrics.h"
#include "runtime/fiber/domain.h"
#include "runtime/fiber/scheduler.h"
#include "runtime/runtime.h"

namespace orrery {

HealthMonitor::HealthMonitor(const ClusterSurvey::Parts& parts) : parts_(parts), survey_(parts) {
  ORRERY_ASSERT(parts.store != nullptr);
  loop_ = parts_.runtime.domain.Spawn("health monitor", [this] {
    while (true) {
      parts_.runtime.scheduler.SleepFor(kInterval);
      if (!IsResponsible()) {
        problems_.reset();
        continue;
      }
      survey_.Run();
      problems_ = Diagnose(survey_.findings());
      restorable_ = survey_.findings().follower.value_or(ServiceOverview()).safe_point;
    }
  });
}

bool HealthMonitor::IsResponsible() const {
  const auto peer = parts_.store->peers().find(parts_.pd == nullptr ? kFirstRegion : kPdRegion);
  return peer != parts_.store->peers().end() && peer->second->is_leader();
}

void HealthMonitor::WriteMetrics(MetricsText& text) const {
  if (!problems_) return;
  std::map<std::pair<std::string_view, Severity>, uint64_t> counts;
  for (const Problem& problem : *problems_) ++counts[{problem.kind, problem.severity}];
  if (restorable_ != Timestamp()) {
    text.Gauge("orrery_restorable_timestamp_seconds", "The newest moment that `backup follow` has reported as stored.");
    text.Add(PhysicalMs(restorable_) / 1000);
  }
  text.Gauge("orrery_health_ok", "1 if `ctl health` would exit with 0. Only one process of a cluster exports it.");
  text.Add(problems_->empty() || problems_->front().severity == Severity::kNotice ? 1 : 0);
  text.Gauge("orrery_health_problems", "What `ctl health` lists, by kind and severity.");
  for (const auto& [what, count] : counts)
    text.Add(count, {{"kind", what.first}, {"severity", SeverityName(what.second)}});
}

}  // namespace orrery
