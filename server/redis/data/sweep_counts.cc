#include "server/redis/data/sweep_counts.h"

#include "runtime/base/metrics.h"
#include "runtime/clock.h"
#include "runtime/log.h"
#include "runtime/runtime.h"

namespace orrery {

void RedisSweepCounts::CountForeign(Runtime& runtime, ByteView row) {
  ++foreign_rows;
  if (runtime.clock.Now() < next_warning) return;
  next_warning = runtime.clock.Now() + minutes(1);
  ORRERY_LOG(runtime.log, LogLevel::kWarn, "redis",
             "the sweeper skipped rows under the prefix redis/ that are not Redis data, the first at '{}'",
             Printable(row));
}

void RedisSweepCounts::WriteMetrics(MetricsText& text) const {
  text.Counter("orrery_redis_sweep_removed_rows_total", "Expired or orphaned Redis rows that were removed.");
  text.Add(removed_rows);
  text.Counter("orrery_redis_sweep_foreign_rows_total",
               "Rows under the Redis prefix that were skipped as not Redis data.");
  text.Add(foreign_rows);
  text.Counter("orrery_redis_sweep_failures_total", "Steps of the Redis sweeper that failed.");
  text.Add(failures);
}

}  // namespace orrery
