#include "workloads/backup/job_hold.h"

#include <doctest/doctest.h>

namespace orrery {
namespace {

TEST_CASE("JobHold: a hold is neither missing nor at another timestamp, and ends neither too early nor too late") {
  const JobHold hold{.name = "job",
                     .earliest = Timestamp(10),
                     .latest = Timestamp(20),
                     .lifetime = seconds(4),
                     .valid_until_ms = 5000};
  const auto holds = [&hold](uint64_t at, uint64_t expires_ms) {
    const ServiceOverview listed{.service = "job", .safe_point = Timestamp(at), .expires_ms = expires_ms};
    return hold.Judge({.now_ms = 2000, .safe_point = {}, .services = {listed}}).empty();
  };
  CHECK(holds(10, 5000));
  CHECK(holds(20, 6000));
  CHECK_FALSE(holds(9, 5000));
  CHECK_FALSE(holds(21, 5000));
  CHECK_FALSE(holds(20, 4999));
  CHECK_FALSE(holds(20, 60'000));
  CHECK_FALSE(hold.Judge({.now_ms = 4999, .safe_point = {}, .services = {}}).empty());
  CHECK(hold.Judge({.now_ms = 5000, .safe_point = {}, .services = {}}).empty());
}

}  // namespace
}  // namespace orrery
