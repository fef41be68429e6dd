#include "server/store/loop_load.h"

#include <algorithm>
#include <utility>

#include "runtime/base/probe.h"
#include "runtime/clock.h"
#include "runtime/runtime.h"

namespace orrery {
namespace {

constexpr Duration kLoopLoadWindow = seconds(5);

uint32_t PercentOfSpan(Duration part, Duration span) {
  return static_cast<uint32_t>(std::max<int64_t>(part / (span / 100), 0));
}

}  // namespace

LoopLoad::LoopLoad(Runtime& runtime)
    : runtime_(runtime), measured_at_(runtime.clock.Now()), last_(runtime.process.Cores()) {}

void LoopLoad::Update() {
  const Duration span = runtime_.clock.Now() - measured_at_;
  if (span < kLoopLoadWindow) return;
  measured_at_ = runtime_.clock.Now();
  const CoreUsage before = std::exchange(last_, runtime_.process.Cores());
  loop_percent_ = std::min(PercentOfSpan(last_.loop - before.loop, span), 100U);
  idle_percent_ = PercentOfSpan(last_.idle - before.idle, span);
  // Legal: the requests may have been expensive.
  if (runtime_.probes.Buggify("server.loop.full", 0.3)) loop_percent_ = 100;
}

}  // namespace orrery
