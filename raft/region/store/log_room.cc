#include "raft/region/store/log_room.h"

#include <algorithm>
#include <cstdint>
#include <map>
#include <utility>
#include <vector>

#include "raft/region/budget.h"
#include "raft/region/peer.h"
#include "raft/region/region_keys.h"
#include "raft/region/store/store.h"
#include "runtime/base/assert.h"
#include "runtime/base/ids.h"
#include "runtime/base/tunable_size.h"
#include "runtime/fiber/domain.h"
#include "runtime/fiber/long_work.h"
#include "runtime/fiber/scheduler.h"
#include "runtime/runtime.h"

namespace orrery {
namespace {

/// A snapshot costs syncs and small tables besides its rows. They count as this many bytes.
constexpr TunableSize kSnapshotOverheadBytes("size.region.snapshot_overhead", size_t{4} << 20);
/// The size of a region is estimated once for this many checks.
constexpr int kChecksPerEstimate = 30;
constexpr size_t kEstimateWorkUnits = 32;

}  // namespace

std::vector<RegionId> LogsToGiveUp(std::vector<LogCost> logs, uint64_t total_bytes, uint64_t room_bytes) {
  std::ranges::sort(logs, {}, [](const LogCost& log) {
    return std::pair(static_cast<double>(log.snapshot_bytes) / static_cast<double>(log.log_bytes), log.region);
  });
  std::vector<RegionId> chosen;
  for (const LogCost& log : logs) {
    if (total_bytes <= room_bytes && log.log_bytes <= log.snapshot_bytes) break;
    ORRERY_ASSERT(log.log_bytes <= total_bytes);
    // The entries that it must keep for now count as gone too, or other logs would be given up in their place.
    total_bytes -= log.log_bytes;
    chosen.push_back(log.region);
  }
  return chosen;
}

uint64_t LogRoom::RoomBytes() const {
  return std::min(store_.parts().options.log_bytes_max, disk_limit_);
}

void LogRoom::Tick() {
  if (checks_.running() || (logs_.used() <= RoomBytes() && !kSnapshotOverheadBytes.ReachedBy(logs_.used()))) return;
  checks_ = store_.parts().runtime.domain.Spawn("store logs", [this] {
    const StoreParts& parts = store_.parts();
    std::map<RegionId, uint64_t> sizes;
    for (int check = 0; check < kChecksPerEstimate; ++check) {
      Check(sizes);
      parts.runtime.scheduler.SleepFor(parts.options.tick * parts.options.log_gc_ticks);
    }
  });
}

void LogRoom::Check(std::map<RegionId, uint64_t>& sizes) {
  const uint64_t overhead_bytes = kSnapshotOverheadBytes.Get();
  const uint64_t room_bytes = RoomBytes();
  const uint64_t harmless_bytes = logs_.used() > room_bytes ? 0 : overhead_bytes;
  std::vector<LogCost> logs;
  uint64_t total_bytes = 0;
  for (const auto& [region, peer] : store_.peers()) {
    const uint64_t bytes = peer->kept_log_bytes();
    total_bytes += bytes;
    if (bytes > harmless_bytes) logs.push_back({.region = region, .log_bytes = bytes});
  }
  for (LogCost& log : logs) {
    uint64_t& size = sizes[log.region];
    // A region that seems smaller than its log may have grown since its estimate.
    if (const Peer* peer = store_.Find(log.region); peer != nullptr && size < log.log_bytes) {
      size = overhead_bytes + ApproximateRowBytes(store_.parts().engine, peer->region().begin, peer->region().end);
      YieldAfterWork(kEstimateWorkUnits);
    }
    log.snapshot_bytes = size;
  }
  for (const RegionId region : LogsToGiveUp(std::move(logs), total_bytes, room_bytes)) {
    if (Peer* peer = store_.Find(region)) peer->GiveUpLog();
  }
}

}  // namespace orrery
