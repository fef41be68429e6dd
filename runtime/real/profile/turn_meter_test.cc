#include "runtime/real/profile/turn_meter.h"

#include <doctest/doctest.h>

namespace orrery {

TEST_CASE("TurnMeter: a long turn leaves each window in time") {
  TurnMeter meter;
  const Instant start = Instant::FromNanos(0);
  const auto longest = [&](Duration after, const std::string& window) {
    MetricsText text;
    meter.Write(start + after, text);
    const std::string page = std::move(text).Take();
    const std::string series = "orrery_loop_longest_turn_cpu_microseconds{window=\"" + window + "\"} ";
    return std::stoi(page.substr(page.find(series) + series.size()));
  };
  meter.Add(start, milliseconds(30));
  meter.Add(start, milliseconds(1));
  meter.Add(start + seconds(3), milliseconds(2));
  CHECK(longest(seconds(5), "5s") == 30'000);
  CHECK(longest(seconds(6), "5s") == 2000);
  CHECK(longest(seconds(60), "1m") == 30'000);
  meter.Add(start + seconds(64), milliseconds(1));
  CHECK(longest(seconds(64), "1m") == 1000);
  CHECK(longest(seconds(64), "uptime") == 30'000);
}

}  // namespace orrery
