#include "server/store/damage/scrubber.h"

#include <algorithm>
#include <vector>

#include "raft/region/region_keys.h"
#include "raft/region/store/store.h"
#include "runtime/base/metrics.h"
#include "runtime/base/probe.h"
#include "runtime/base/tunable_duration.h"
#include "runtime/fiber/domain.h"
#include "runtime/fiber/scheduler.h"
#include "runtime/log.h"
#include "runtime/runtime.h"
#include "storage/guarded_disk.h"
#include "storage/store_directory.h"

namespace orrery {
namespace {

/// What opening a file or waking a region counts as, at least.
constexpr uint64_t kScrubStepBytesMin = uint64_t{256} << 10;

}  // namespace

Scrubber::Scrubber(const Parts& parts) : parts_(parts) {
  if (parts.options.scrub_interval == Duration::zero()) return;
  // Also in a damaged store, which may have to keep its data for long.
  small_file_task_ = parts_.runtime.domain.Spawn("scrub: small files", [this] {
    while (true) {
      unrepaired_ = parts_.disk.Repair(parts_.runtime);
      parts_.runtime.scheduler.SleepFor(std::min(kSmallFilesEvery, parts_.options.scrub_interval));
    }
  });
  file_task_ = Repeat("scrub: files", kFilesAfter, files_, &Scrubber::ReadFiles);
  replica_task_ = Repeat("scrub: replicas", kReplicasAfter, replicas_, &Scrubber::HashReplicas);
}

Task Scrubber::Repeat(const char* name, Duration first_after, Progress& progress, void (Scrubber::*pass)()) {
  return parts_.runtime.domain.Spawn(name, [this, first_after, &progress, pass] {
    const TunableDuration interval("timeout.server.scrub_interval", parts_.options.scrub_interval, milliseconds(300));
    parts_.runtime.scheduler.SleepFor(std::min(first_after, interval.Get()));
    while (!parts_.directory.damage()) {
      (this->*pass)();
      ++progress.passes;
      parts_.runtime.scheduler.SleepFor(interval.Get());
    }
  });
}

/// The engine reports what it finds to the directory. Suspends.
void Scrubber::ReadFiles() {
  const Status status = parts_.directory.engine().Scrub([this](uint64_t bytes) { Pause(files_, bytes); });
  if (status.code() == StatusCode::kCorruption) ORRERY_PROBE(parts_.runtime.probes, "server.scrub.found_damage");
  if (!status.ok()) ORRERY_LOG(parts_.runtime.log, LogLevel::kWarn, "scrub", "{}", status.ToString());
}

/// Suspends.
void Scrubber::HashReplicas() {
  std::vector<RegionId> regions;
  for (const auto& [region, peer] : parts_.store.peers()) regions.push_back(region);
  for (const RegionId region : regions) {
    Peer* peer = parts_.store.Find(region);
    if (peer == nullptr || !peer->is_leader() || peer->region().members.size() < 2) continue;
    uint64_t bytes = 0;
    for (const KeyRange& rows : ReplicatedRows(peer->region().begin, peer->region().end)) {
      bytes += parts_.directory.engine().ApproximateBytes(rows);
    }
    ORRERY_PROBE(parts_.runtime.probes, "server.scrub.hash_proposed");
    const size_t replicas = peer->region().members.size();
    peer->ProposeHash([](const Result<ApplyOutcome>&) {});  // The next pass tries again.
    // Each store also reads for the regions that others lead.
    Pause(replicas_, bytes * replicas);
  }
}

/// Suspends.
void Scrubber::Pause(Progress& progress, uint64_t bytes) {
  progress.bytes += bytes;
  const uint64_t bytes_per_ms = parts_.options.scrub_bytes_per_second / 1000;
  parts_.runtime.scheduler.SleepFor(milliseconds(std::max(bytes, kScrubStepBytesMin) / bytes_per_ms + 1));
}

void Scrubber::WriteMetrics(MetricsText& text) const {
  text.Counter("orrery_scrub_passes_total", "Passes that the scrub has finished.");
  text.Add(files_.passes, {{"kind", "files"}});
  text.Add(replicas_.passes, {{"kind", "replicas"}});
  text.Counter("orrery_scrub_bytes_total",
               "Of the files that the scrub has read, and the replicas that it has had hashed.");
  text.Add(files_.bytes, {{"kind", "files"}});
  text.Add(replicas_.bytes, {{"kind", "replicas"}});
}

}  // namespace orrery
