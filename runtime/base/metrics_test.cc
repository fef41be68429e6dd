#include "runtime/base/metrics.h"

#include <doctest/doctest.h>

namespace orrery {
namespace {

TEST_CASE("Metrics: microseconds are written as seconds") {
  MetricsText text;
  text.Gauge("wait_seconds", "Help.");
  text.AddSeconds(12'000'340);
  CHECK(std::move(text).Take().ends_with("wait_seconds 12.000340\n"));
}

TEST_CASE("Histogram: each value falls into the first step that takes it") {
  Histogram histogram(100, 3);  // 100, 200, 400, more.
  for (const uint64_t value : {0, 1, 100, 101, 200, 201, 400, 401, 1'000'000}) histogram.Add(value);
  CHECK(histogram.counts() == std::vector<uint64_t>{3, 2, 2, 2});
  CHECK(histogram.count() == 9);
  CHECK(histogram.sum() == 1'001'404);
}

TEST_CASE("Metrics: Prometheus' text format") {
  Histogram times(1000, 2);
  times.Add(5);
  times.Add(3000);
  Metrics metrics;
  metrics.Add([](MetricsText& text) {
    text.Gauge("regions", "Replicas here.");
    text.Add(7);
    text.Counter("ended", "How operators ended.");
    text.Add(1, {{"how", "odd \"\\\n"}, {"by", "me"}});
  });
  metrics.Add([&](MetricsText& text) {
    text.Histograms("seconds", "Time.", 1e-6);
    text.Add(times, {{"method", "Get"}});
  });
  CHECK(metrics.Text() ==
        "# HELP regions Replicas here.\n# TYPE regions gauge\nregions 7\n"
        "# HELP ended How operators ended.\n# TYPE ended counter\nended{how=\"odd \\\"\\\\\\n\",by=\"me\"} 1\n"
        "# HELP seconds Time.\n# TYPE seconds histogram\n"
        "seconds_bucket{method=\"Get\",le=\"0.001\"} 1\nseconds_bucket{method=\"Get\",le=\"0.002\"} 1\n"
        "seconds_bucket{method=\"Get\",le=\"+Inf\"} 2\nseconds_sum{method=\"Get\"} 0.003005\n"
        "seconds_count{method=\"Get\"} 2\n");
}

}  // namespace
}  // namespace orrery
