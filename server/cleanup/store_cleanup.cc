#include "server/cleanup/store_cleanup.h"

#include "runtime/base/metrics.h"
#include "runtime/clock.h"
#include "runtime/runtime.h"
#include "server/node/store_data.h"
#include "server/redis/cluster/cluster_storage.h"
#include "server/store/txn/version_sweeper.h"
#include "storage/store_directory.h"

namespace orrery {

StoreCleanup::StoreCleanup(StoreData& data, RpcClient& rpc, PdClient* pd)
    : runtime_(data.runtime()),
      raw_(data.runtime(), data.raw(), data.time()),
      versions_(data.config().placement.versions_kept) {
  data.settings().Subscribe([this, &data] { versions_.set_retention(data.config().placement.versions_kept); });
  std::vector<CleanupTask*> tasks = {&raw_};
  if (const std::optional<DriverHint>& hint = data.driver_hint(); hint && pd != nullptr) {
    tasks.push_back(&redis_.emplace(runtime_, data.time(), NewClusterRedisStorage(runtime_, rpc, *pd, hint->members)));
  }
  versions_.Align(CountedKeysOf(data.store()), false);
  feed_.emplace(data.directory().engine(), tasks, versions_);
  for (CleanupTask* const task : tasks) cleaners_.emplace_back(runtime_, data.store(), *task);
}

void StoreCleanup::WriteMetrics(MetricsText& text) const {
  text.Gauge("orrery_cleanup_backlog_seconds", "Age of the oldest unfinished cleanup pass over a region.");
  for (const Cleaner& cleaner : cleaners_) {
    text.AddSeconds(static_cast<uint64_t>(cleaner.backlog() / microseconds(1)), {{"task", cleaner.name()}});
  }
  const Instant now = runtime_.clock.Now();
  const Duration behind = now - versions_.behind_since.value_or(now);
  if (redis_) text.AddSeconds(static_cast<uint64_t>(behind / microseconds(1)), {{"task", "versions"}});
  text.Counter("orrery_cleanup_read_rows_total", "Rows that were read in search of what to remove.");
  for (const Cleaner& cleaner : cleaners_) text.Add(cleaner.read_rows(), {{"task", cleaner.name()}});
  if (redis_) text.Add(versions_.read_rows, {{"task", "versions"}});
  if (redis_) redis_->counts().WriteMetrics(text);
}

}  // namespace orrery
