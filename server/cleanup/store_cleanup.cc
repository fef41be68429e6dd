#include "server/cleanup/store_cleanup.h"

#include "runtime/base/metrics.h"
#include "server/node/store_data.h"
#include "server/redis/cluster/cluster_storage.h"
#include "storage/store_directory.h"

namespace orrery {

StoreCleanup::StoreCleanup(StoreData& data, RpcClient& rpc, PdClient* pd)
    : raw_(data.runtime(), data.raw(), data.time()), versions_(data.config().placement.versions_kept) {
  Runtime& runtime = data.runtime();
  std::vector<CleanupTask*> tasks = {&raw_};
  if (const std::optional<DriverHint>& hint = data.driver_hint(); hint && pd != nullptr) {
    tasks.push_back(&versions_);
    tasks.push_back(&redis_.emplace(runtime, data.time(), NewClusterRedisStorage(runtime, rpc, *pd, hint->members)));
  }
  feed_.emplace(data.directory().engine(), tasks);
  for (CleanupTask* const task : tasks) cleaners_.emplace_back(runtime, data.store(), *task);
}

void StoreCleanup::WriteMetrics(MetricsText& text) const {
  text.Gauge("orrery_cleanup_backlog_seconds", "Age of the oldest unfinished cleanup pass over a region.");
  for (const Cleaner& cleaner : cleaners_) {
    text.AddSeconds(static_cast<uint64_t>(cleaner.backlog() / microseconds(1)), {{"task", cleaner.name()}});
  }
  text.Counter("orrery_cleanup_read_rows_total", "Rows that were read in search of what to remove.");
  for (const Cleaner& cleaner : cleaners_) text.Add(cleaner.read_rows(), {{"task", cleaner.name()}});
  if (redis_) redis_->counts().WriteMetrics(text);
}

}  // namespace orrery
