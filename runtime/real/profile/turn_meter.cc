#include "runtime/real/profile/turn_meter.h"

#include <algorithm>
#include <ctime>

#include "runtime/base/assert.h"

namespace orrery {
namespace {

int64_t WholeSecondsAt(Instant at) {
  return Duration(at.nanos()) / seconds(1);
}

}  // namespace

Duration ThreadCpuTime() {
  timespec used{};
  const int result = clock_gettime(CLOCK_THREAD_CPUTIME_ID, &used);
  ORRERY_ASSERT(result == 0);
  return seconds(used.tv_sec) + Duration(used.tv_nsec);
}

void TurnMeter::Add(Instant now, Duration cpu_time) {
  const auto micros = static_cast<uint64_t>(cpu_time / microseconds(1));
  const int64_t number = WholeSecondsAt(now);
  Second& second = recent_[static_cast<size_t>(number) % recent_.size()];
  if (second.number != number) second = Second{.number = number};
  second.longest_micros = std::max(second.longest_micros, micros);
  longest_micros_ = std::max(longest_micros_, micros);
  micros_.Add(micros);
}

uint64_t TurnMeter::LongestMicros(Instant now, int64_t window_seconds) const {
  uint64_t longest = 0;
  for (const Second& second : recent_) {
    if (second.number >= WholeSecondsAt(now) - window_seconds) longest = std::max(longest, second.longest_micros);
  }
  return longest;
}

void TurnMeter::Write(Instant now, MetricsText& text) const {
  const std::pair<const char*, uint64_t> windows[] = {
      {"5s", LongestMicros(now, 5)}, {"1m", LongestMicros(now, 60)}, {"uptime", longest_micros_}};
  text.Gauge("orrery_loop_longest_turn_cpu_seconds", "CPU time of the event loop's longest turn in the window.");
  for (const auto& [window, micros] : windows) text.AddSeconds(micros, {{"window", window}});
  text.Gauge("orrery_loop_longest_turn_cpu_microseconds", "The same in microseconds.");
  for (const auto& [window, micros] : windows) text.Add(micros, {{"window", window}});
  text.Histograms("orrery_loop_turn_cpu_seconds", "CPU time of one turn of the event loop.", 1e-6);
  text.Add(micros_);
}

}  // namespace orrery
