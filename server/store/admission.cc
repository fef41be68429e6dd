#include "server/store/admission.h"

#include <algorithm>
#include <span>

#include "runtime/base/probe.h"
#include "runtime/clock.h"
#include "runtime/runtime.h"

namespace orrery {
namespace {

constexpr Duration kBacklogInterval = milliseconds(20);
/// What a write in work costs beside its keys and values.
constexpr uint64_t kWriteOverheadBytes = 512;
/// RocksDB delays writes from so many bytes that wait for compaction.
constexpr uint64_t kCompactionBytesStall = uint64_t{64} << 30;

/// `window` up to `begins`, halved about ten times on the way to `stalls`.
uint64_t Narrowed(uint64_t window, uint64_t value, uint64_t begins, uint64_t stalls) {
  constexpr uint64_t kHalvings = 10;
  if (value <= begins) return window;
  return value >= stalls ? 0 : window >> (kHalvings * (value - begins) / (stalls - begins));
}

}  // namespace

uint64_t WriteWindow(const EngineBacklog& backlog, const StoreOptions& options) {
  const uint64_t window = options.write_bytes_max;
  const auto files_stall = static_cast<uint64_t>(options.engine.level0_stop_files - 1);
  const auto buffers_stall = static_cast<uint64_t>(std::max(options.engine.write_buffers_max - 1, 2));
  return std::max<uint64_t>(
      1, std::min({Narrowed(window, backlog.level0_files, files_stall / 2, files_stall),
                   Narrowed(window, backlog.unflushed_buffers, 1, buffers_stall),
                   Narrowed(window, backlog.compaction_bytes, kCompactionBytesStall / 2, kCompactionBytesStall)}));
}

void Admission::Add(const Charge& charge) {
  bytes_ += charge.bytes;
  ++writes_by_width_[std::bit_width(charge.bytes)];
  bytes_by_period_[{charge.region, charge.period}] += charge.bytes;
}

void Admission::Remove(const Charge& charge) {
  ORRERY_ASSERT(bytes_ >= charge.bytes && writes_by_width_[std::bit_width(charge.bytes)] > 0);
  bytes_ -= charge.bytes;
  --writes_by_width_[std::bit_width(charge.bytes)];
  const auto held = bytes_by_period_.find({charge.region, charge.period});
  ORRERY_ASSERT(held != bytes_by_period_.end() && held->second >= charge.bytes);
  held->second -= charge.bytes;
  if (held->second == 0) bytes_by_period_.erase(held);
  ORRERY_ASSERT((bytes_ == 0) == bytes_by_period_.empty());
}

bool Admission::PassesStuckRegions(const Charge& charge) const {
  RegionId stuck;
  uint64_t stuck_regions = 0;
  uint64_t other_bytes = 0;
  for (const auto& [key, bytes] : bytes_by_period_) {  // The oldest period of a region comes first.
    if (key.first != stuck && key.second + 1 < charge.period) {
      stuck = key.first;
      ++stuck_regions;
    }
    if (stuck == charge.region) return false;
    if (key.first != stuck) other_bytes += bytes;
  }
  return other_bytes * (stuck_regions + 1) < window_;
}

Result<Admission::Ticket> Admission::Admit(RegionId region, uint64_t bytes) {
  ORRERY_ASSERT(region.valid());
  if (bytes_ > 0 && runtime_.clock.Now() >= next_check_) {
    next_check_ = runtime_.clock.Now() + kBacklogInterval;
    window_ = WriteWindow(engine_.Backlog(), options_);
  }
  const Charge charge{.period = (runtime_.clock.Now() - Instant()) / kStuckAfter,
                      .region = region,
                      .bytes = bytes + kWriteOverheadBytes};
  if (bytes_ < window_) return Ticket(*this, charge);
  if (std::ranges::max(std::span(writes_by_width_).first(std::bit_width(charge.bytes) + 1)) == 0) {
    ORRERY_PROBE(runtime_.probes, "server.admission.passed_larger_writes");
    return Ticket(*this, charge);
  }
  if (PassesStuckRegions(charge)) {
    ORRERY_PROBE(runtime_.probes, "server.admission.passed_stuck_regions");
    return Ticket(*this, charge);
  }
  ++refused_;
  ORRERY_PROBE(runtime_.probes, "server.admission.refused");
  return Status(StatusCode::kBusy, window_ < options_.write_bytes_max
                                       ? "writes arrive faster than the storage engine can flush and compact them"
                                       : "too many writes are in progress: see limits.write_bytes_max");
}

}  // namespace orrery
