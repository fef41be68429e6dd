#include <fmt/format.h>

#include <algorithm>
#include <array>

#include "faults/decisions/subjects.h"
#include "pd/gc.h"

namespace orrery::faults::decisions {
namespace {

void ApplyToState(PdState& state, const PdCommand& command) {
  ORRERY_ASSERT(state.Apply(state.decided_at().Next(), command, [](ByteView, std::optional<ByteView>) {}) ==
                StatusCode::kOk);
}

void TrySafePoint(Trial& trial) {
  struct Hold {
    uint64_t from = 0;
    uint64_t until_ms = 0;
  };
  Random& random = trial.random;
  PdState state;
  std::map<std::string, Hold> holds;  // What was granted, and has neither expired nor been given up.
  for (uint64_t now_ms = 1; now_ms < 100; ++now_ms) {
    if (std::erase_if(holds, [&](const auto& h) { return h.second.until_ms <= now_ms; }) > 0) trial.Saw("expiry");
    const uint64_t before = state.gc_safe_point().value();
    const uint64_t at = now_ms - random.Below(std::min<uint64_t>(now_ms, 25));
    const std::string service = std::array{"backup", "feed", kGcWorker}[random.Below(3)];
    if (const uint64_t action = random.Below(7); action < 3) {
      trial.Note(fmt::format("{} ms: raise the safe point from {} to {}", now_ms, before, at));
      ApplyToState(state, DecideGcSafePoint(state, Timestamp(at), now_ms).value());
      const uint64_t after = state.gc_safe_point().value();
      ORRERY_ASSERT(after >= before && after <= std::max(before, at));
      const bool is_held = std::ranges::any_of(holds, [&](const auto& hold) { return hold.second.from == after; });
      ORRERY_ASSERT(after >= at || is_held);
      trial.Saw(after >= at ? "raised" : "held back");
    } else if (action == 3) {
      trial.Note(fmt::format("{} ms: {} is done", now_ms, service));
      ApplyToState(state, DecideServiceDone(state, service).value());
      holds.erase(service);
    } else {
      // The worker removes what no service needs, before the safe point says so.
      uint64_t removed = holds.contains(kGcWorker) ? UINT64_MAX : before;
      for (const auto& [name, hold] : holds) removed = std::min(removed, hold.from);
      const uint64_t lifetime_ms = random.Chance(0.1) ? UINT64_MAX : 1 + random.Below(15);
      trial.Note(fmt::format("{} ms: {} holds {} for {} ms", now_ms, service, at, lifetime_ms));
      const Result<PdCommand> command = DecideServiceSafePoint(state, service, Timestamp(at), lifetime_ms, now_ms);
      ORRERY_ASSERT(command.ok() == (at >= removed || service == kGcWorker));
      trial.Saw(command.ok() ? "granted" : (at < before ? "too late" : "too late for the worker"));
      if (!command.ok()) continue;
      ApplyToState(state, *command);
      holds[service] = {std::max(at, removed), lifetime_ms == UINT64_MAX ? UINT64_MAX : now_ms + lifetime_ms};
    }
    for (const auto& [name, hold] : holds) ORRERY_ASSERT(state.gc_safe_point().value() <= hold.from);
  }
}

}  // namespace

Subject SafePointSubject() {
  return {.name = "safe-point",
          .law = "the safe point reaches what is wanted unless a service needs older versions, and passes none",
          .run = TrySafePoint,
          .states = 3,
          .cases = {"raised", "held back", "granted", "too late", "too late for the worker", "expiry"}};
}

}  // namespace orrery::faults::decisions
