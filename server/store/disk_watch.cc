#include "server/store/disk_watch.h"

#include <algorithm>

#include "runtime/base/probe.h"
#include "runtime/fiber/domain.h"
#include "runtime/fiber/scheduler.h"
#include "runtime/log.h"
#include "runtime/runtime.h"
#include "storage/committer.h"

namespace orrery {
namespace {

constexpr Duration kDiskPollInterval = milliseconds(500);
/// Older measurements say nothing about the disk.
constexpr Duration kSyncsValidFor = seconds(30);

}  // namespace

DiskWatch::DiskWatch(Runtime& runtime, Committer& committer, const Engine& engine, Duration timeout)
    : runtime_(runtime), committer_(committer), engine_(engine), timeout_(timeout) {
  loop_ = runtime_.domain.Spawn("disk watch", [this] { Run(); });
}

void DiskWatch::Run() {
  const Duration interval = std::min(kDiskPollInterval, timeout_ / 4);
  while (true) {
    runtime_.scheduler.SleepFor(interval);
    Poll(interval);
    ProbeIfReadsWait();
  }
}

void DiskWatch::Poll(Duration passed) {
  const bool stands_still = was_waiting_ && committer_.awaits_sync() && committer_.stats().syncs == syncs_;
  waiting_ = stands_still ? waiting_ + passed : Duration(0);
  was_waiting_ = committer_.awaits_sync();
  Measure(passed);
  const bool was_slow = slow();
  slow_left_ = stalled() ? kSlowFor : std::max(slow_left_ - passed, Duration(0));
  if (slow() == was_slow) return;
  if (was_slow) {
    ORRERY_LOG(runtime_.log, LogLevel::kInfo, "disk", "the disk has recovered");
    return;
  }
  ORRERY_PROBE(runtime_.probes, "server.disk.slow");
  ORRERY_LOG(runtime_.log, LogLevel::kWarn, "disk",
             "the disk is slow: writes have waited {} ms for an fsync; handing over leaderships",
             waiting_ / milliseconds(1));
}

/// If every request waits for a read, nothing is written, and no fsync would show that the disk hangs.
void DiskWatch::ProbeIfReadsWait() {
  const DiskReadCounts reads = engine_.DiskReads();
  const bool stand_still = were_reads_waiting_ && reads.ended == reads_ended_;
  were_reads_waiting_ = reads.begun > reads.ended;
  reads_ended_ = reads.ended;
  if (!stand_still || committer_.awaits_sync() || probe_.running()) return;
  ORRERY_PROBE(runtime_.probes, "server.disk.probed");
  probe_ = runtime_.domain.Spawn("disk probe", [this] {
    WriteBatch batch;
    batch.Delete(ColumnFamily::kMeta, "s/probe");  // No such row is ever stored.
    committer_.Commit(batch, Durability::kSync).IgnoreError();
  });
}

void DiskWatch::Measure(Duration passed) {
  const CommitterStats& stats = committer_.stats();
  const auto syncs = static_cast<int64_t>(stats.syncs - std::exchange(syncs_, stats.syncs));
  const Duration took = stats.sync_time - std::exchange(sync_time_, stats.sync_time);
  const bool has_sample = syncs > 0 || waiting_ > Duration(0);
  idle_ = has_sample ? Duration(0) : idle_ + passed;
  if (has_sample) usual_sync_.Add(syncs > 0 ? took / syncs : waiting_);
  if (idle_ > kSyncsValidFor) usual_sync_.Clear();
}

}  // namespace orrery
