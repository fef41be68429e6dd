#include "server/store/damage/scrubber.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "raft/region/region_keys.h"
#include "raft/region/store/store.h"
#include "runtime/base/metrics.h"
#include "runtime/base/probe.h"
#include "runtime/base/tunable_duration.h"
#include "runtime/clock.h"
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

Bytes ScrubProgressKey(const char* kind) {
  return Bytes("u/scrub/") + kind;
}

uint64_t MicrosOfPass(Duration duration) {
  return static_cast<uint64_t>(duration / microseconds(1));
}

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
    Load(progress);
    parts_.runtime.scheduler.SleepFor(std::min(first_after, interval.Get()));
    while (!parts_.directory.damage()) {
      if (progress.below != UINT64_MAX) ORRERY_PROBE(parts_.runtime.probes, "server.scrub.resumed");
      progress.counted_until = parts_.runtime.clock.Now();
      (this->*pass)();
      if (parts_.directory.damage()) return;
      ++progress.passes;
      progress.last_pass = std::exchange(progress.spent, {}) + (parts_.runtime.clock.Now() - progress.counted_until);
      progress.below = UINT64_MAX;
      Save(progress);
      ORRERY_LOG(parts_.runtime.log, LogLevel::kInfo, "scrub", "a pass over the {} took {} s", progress.kind,
                 progress.last_pass / seconds(1));
      parts_.runtime.scheduler.SleepFor(interval.Get());
    }
  });
}

/// The engine reports what it finds to the directory. Suspends.
void Scrubber::ReadFiles() {
  const Status status = parts_.directory.engine().Scrub(
      files_.below, [this](uint64_t number, uint64_t bytes) { Advance(files_, number, bytes); });
  if (status.code() == StatusCode::kCorruption) ORRERY_PROBE(parts_.runtime.probes, "server.scrub.found_damage");
  if (!status.ok()) ORRERY_LOG(parts_.runtime.log, LogLevel::kWarn, "scrub", "{}", status.ToString());
}

/// Suspends.
void Scrubber::HashReplicas() {
  std::vector<RegionId> regions;
  for (const auto& [region, peer] : parts_.store.peers()) {
    if (region.value() < replicas_.below) regions.push_back(region);
  }
  std::ranges::reverse(regions);
  for (const RegionId region : regions) {
    Peer* peer = parts_.store.Find(region);
    if (peer == nullptr || !peer->is_leader() || peer->region().members.size() < 2) continue;
    ORRERY_PROBE(parts_.runtime.probes, "server.scrub.hash_proposed");
    const Region hashed = peer->region();
    peer->ProposeHash([](const Result<ApplyOutcome>&) {});  // The next pass tries again.
    // Each store also reads for the regions that others lead.
    const uint64_t bytes = ApproximateRowBytes(parts_.directory.engine(), hashed.begin, hashed.end);
    Advance(replicas_, region.value(), bytes * hashed.members.size());
  }
}

/// Pauses for a file or region of `bytes`, and then records that it is done. Suspends.
void Scrubber::Advance(Progress& progress, uint64_t number, uint64_t bytes) {
  progress.bytes += bytes;
  const uint64_t bytes_per_ms = parts_.options.scrub_bytes_per_second / 1000;
  parts_.runtime.scheduler.SleepFor(milliseconds(std::max(bytes, kScrubStepBytesMin) / bytes_per_ms + 1));
  const Instant now = parts_.runtime.clock.Now();
  progress.spent += now - std::exchange(progress.counted_until, now);
  progress.below = number;
  Save(progress);
}

/// A record that is missing or malformed starts a new pass. Suspends.
void Scrubber::Load(Progress& progress) {
  const auto stored = parts_.directory.engine().Get(ColumnFamily::kMeta, ScrubProgressKey(progress.kind));
  if (stored.ok() && *stored) progress.Decode(**stored);
}

void Scrubber::Progress::Decode(ByteView record) {
  Decoder in(record);
  const uint64_t finished_from = in.Varint();
  const uint64_t spent_micros = in.Varint();
  const uint64_t last_pass_micros = in.Varint();
  if (!in.ok() || std::max(spent_micros, last_pass_micros) > MicrosOfPass(Duration::max() / 2)) return;
  below = finished_from;
  spent = microseconds(spent_micros);
  last_pass = microseconds(last_pass_micros);
}

/// The record is not synced, because losing it only repeats some steps. Suspends.
void Scrubber::Save(const Progress& progress) {
  Bytes record;
  Encoder(record).Varint(progress.below).Varint(MicrosOfPass(progress.spent)).Varint(MicrosOfPass(progress.last_pass));
  WriteBatch batch;
  batch.Put(ColumnFamily::kMeta, ScrubProgressKey(progress.kind), record);
  parts_.directory.committer().Commit(batch, Durability::kBuffered).IgnoreError();  // An error stops the store.
}

void Scrubber::WriteMetrics(MetricsText& text) const {
  text.Counter("orrery_scrub_passes_total", "Passes that the scrub has finished.");
  text.Add(files_.passes, {{"kind", "files"}});
  text.Add(replicas_.passes, {{"kind", "replicas"}});
  text.Counter("orrery_scrub_bytes_total",
               "Of the files that the scrub has read, and the replicas that it has had hashed.");
  text.Add(files_.bytes, {{"kind", "files"}});
  text.Add(replicas_.bytes, {{"kind", "replicas"}});
  text.Gauge("orrery_scrub_pass_seconds", "How long the last complete pass of the scrub took; 0 before the first.");
  text.AddSeconds(MicrosOfPass(files_.last_pass), {{"kind", "files"}});
  text.AddSeconds(MicrosOfPass(replicas_.last_pass), {{"kind", "replicas"}});
}

}  // namespace orrery
