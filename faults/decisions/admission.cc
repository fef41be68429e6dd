#include "server/store/admission.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <bit>
#include <string_view>
#include <utility>
#include <vector>

#include "faults/decisions/bare_world.h"
#include "faults/decisions/subjects.h"
#include "storage/testing/model_engine.h"

namespace orrery::faults::decisions {
namespace {

/// RocksDB's default for the pending compaction bytes at which it delays writes.
constexpr uint64_t kDelayingCompactionBytes = uint64_t{64} << 30;
constexpr unsigned kWrittenRegions = 4;

struct BackloggedEngine final : testing::ModelEngine {
  EngineBacklog Backlog() override { return backlog; }
  EngineBacklog backlog;
};

struct AdmittedWrite {
  unsigned region = 0;
  uint64_t bytes = 0;  ///< Includes the fixed overhead.
  Instant at;
  Admission::Ticket ticket;
};

/// Draws a backlog, and checks the window for it.
EngineBacklog DrawBacklog(Trial& trial, const StoreOptions& options) {
  const auto stop_files = static_cast<uint64_t>(options.engine.level0_stop_files);
  const auto buffers = static_cast<uint64_t>(options.engine.write_buffers_max);
  const auto draw = [&](uint64_t limit) { return trial.random.Chance(0.3) ? trial.random.Below(limit + 2) : 0; };
  const EngineBacklog backlog{draw(stop_files), draw(buffers), draw(8) * (kDelayingCompactionBytes / 8)};
  const uint64_t window = WriteWindow(backlog, options);
  trial.Note(fmt::format("{} level-0 files, {} full buffers and {} bytes to compact give a window of {}",
                         backlog.level0_files, backlog.unflushed_buffers, backlog.compaction_bytes, window));
  // The quarters of the way to a stall that the backlog has covered. One full buffer is an ordinary flush.
  const uint64_t quarters =
      std::max({4 * (backlog.level0_files + 1) / stop_files, 4 * backlog.compaction_bytes / kDelayingCompactionBytes,
                backlog.unflushed_buffers < 2 ? 0 : 4 * (backlog.unflushed_buffers + 1) / buffers});
  ORRERY_ASSERT(window >= 1 && window <= options.write_bytes_max);
  if (quarters < 2 && backlog.unflushed_buffers < 2) ORRERY_ASSERT(window == options.write_bytes_max);
  if (quarters >= 3) ORRERY_ASSERT(window < options.write_bytes_max);
  if (quarters >= 4) ORRERY_ASSERT(window == 1);
  if (quarters >= 3) trial.Saw(quarters == 3 ? "narrow window" : "stall");
  for (const auto part :
       {&EngineBacklog::level0_files, &EngineBacklog::unflushed_buffers, &EngineBacklog::compaction_bytes}) {
    EngineBacklog greater = backlog;
    greater.*part += 1 + greater.*part / 8;
    ORRERY_ASSERT(WriteWindow(greater, options) <= window);
  }
  return backlog;
}

/// Returns true if the share of the regions that are not stuck can explain `is_admitted`. A region whose oldest write
/// has an age between kStuckAfter and twice that may count either way, so every set of stuck regions is tried.
bool IsExplainedByShare(const std::vector<AdmittedWrite>& writes, const AdmittedWrite& next, uint64_t window,
                        bool is_admitted) {
  for (unsigned stuck = 0; stuck < 1u << kWrittenRegions; ++stuck) {
    unsigned possibly = 0;
    unsigned certainly = 0;
    uint64_t shared = 0;
    for (const AdmittedWrite& write : writes) {
      if (next.at - write.at >= Admission::kStuckAfter) possibly |= 1u << write.region;
      if (next.at - write.at >= 2 * Admission::kStuckAfter) certainly |= 1u << write.region;
      if ((stuck >> write.region & 1) == 0) shared += write.bytes;
    }
    const bool fits = (stuck >> next.region & 1) == 0 && shared * (std::popcount(stuck) + 1u) < window;
    if ((stuck & ~possibly) == 0 && (certainly & ~stuck) == 0 && fits == is_admitted) return true;
  }
  return false;
}

void AdmitWrites(Trial& trial, Runtime& runtime) {
  Random& random = trial.random;
  StoreOptions options;
  options.write_bytes_max = uint64_t{1024} << random.Skewed(27);
  options.engine.level0_stop_files = static_cast<int>(4 + random.Skewed(253));
  options.engine.write_buffers_max = static_cast<int>(random.Between(2, 16));
  trial.Note(fmt::format("the limits are {} bytes, {} level-0 files and {} buffers", options.write_bytes_max,
                         options.engine.level0_stop_files, options.engine.write_buffers_max));
  BackloggedEngine engine;
  Admission admission(runtime, engine, options);
  const uint64_t overhead = [&] {
    const Result<Admission::Ticket> empty = admission.Admit(RegionId(1), 0);
    ORRERY_ASSERT(empty.ok() && admission.bytes() > 0);
    return admission.bytes();
  }();
  std::vector<AdmittedWrite> writes;
  Instant backlog_since = runtime.clock.Now();
  for (int step = 0; step < 100; ++step) {
    if (random.Chance(0.2)) runtime.scheduler.SleepFor(milliseconds(std::array{1, 100, 499, 500}[random.Below(4)]));
    const Instant now = runtime.clock.Now();
    if (random.Chance(0.1)) {
      engine.backlog = DrawBacklog(trial, options);
      backlog_since = now;
    }
    while (!writes.empty() && random.Chance(0.3)) {
      const auto done = writes.end() - 1 - static_cast<int>(random.Skewed(writes.size()));
      trial.Note(fmt::format("the write of {} bytes in region {} ends", done->bytes, done->region + 1));
      writes.erase(done);
    }
    const uint64_t unit = options.write_bytes_max >> random.Between(2, 5);
    const uint64_t bytes = std::max(unit * random.Below(9), overhead) - overhead;  // Some sums fill the window exactly.
    AdmittedWrite next{static_cast<unsigned>(random.Below(kWrittenRegions)), bytes + overhead, now, {}};
    trial.Note(fmt::format("{} ms: a write of {} bytes arrives in region {}", (now - Instant()) / milliseconds(1),
                           next.bytes, next.region + 1));
    Result<Admission::Ticket> ticket = admission.Admit(RegionId(next.region + 1), bytes);
    const uint64_t window = admission.window();
    trial.Note(fmt::format("  {}, with a window of {}", ticket.status().ToString(), window));
    if (!writes.empty() && now - backlog_since >= milliseconds(100))
      ORRERY_ASSERT(window == WriteWindow(engine.backlog, options));
    uint64_t held = 0;
    bool is_smallest = true;
    for (const AdmittedWrite& write : writes) {
      held += write.bytes;
      is_smallest &= next.bytes < std::bit_floor(write.bytes);
    }
    ORRERY_ASSERT(admission.bytes() == held + (ticket.ok() ? next.bytes : 0));
    if (held < window || is_smallest) {
      ORRERY_ASSERT(ticket.ok());
      trial.Saw(held >= window ? "passes larger writes" : (bytes > window ? "larger than the window" : "fits"));
    } else {
      ORRERY_ASSERT(IsExplainedByShare(writes, next, window, ticket.ok()));
      trial.Saw(ticket.ok() ? "passes stuck regions" : (held == window ? "exactly full" : "refused"));
    }
    if (ticket.ok()) {
      next.ticket = *std::move(ticket);
      writes.push_back(std::move(next));
    } else {
      ORRERY_ASSERT(ticket.code() == StatusCode::kBusy);
      const bool names_setting = ticket.status().message().find("limits.write_bytes_max") != std::string_view::npos;
      ORRERY_ASSERT(names_setting == (window == options.write_bytes_max));
    }
  }
}

void TryAdmission(Trial& trial) {
  BareWorld bare(trial.random);
  bare.world.Run([&] { AdmitWrites(trial, bare.world.runtime()); });
}

}  // namespace

Subject AdmissionSubject() {
  return {.name = "admission",
          .law = "a write is refused only if the window is full, and neither larger writes nor stuck regions fill it",
          .run = TryAdmission,
          .states = 3,
          .cases = {"fits", "larger than the window", "passes larger writes", "passes stuck regions", "exactly full",
                    "refused", "narrow window", "stall"}};
}

}  // namespace orrery::faults::decisions
