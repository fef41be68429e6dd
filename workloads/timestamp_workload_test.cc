#include "workloads/timestamp_workload.h"

#include <doctest/doctest.h>

namespace orrery {
namespace {

TEST_CASE("TimestampWorkload: what comes in order and once is right, also between callers of one moment") {
  TimestampWorkload workload({});
  workload.OnTimestamp(Timestamp(), MakeTimestamp(5, 2));
  workload.OnTimestamp(Timestamp(), MakeTimestamp(5, 1));  // Asked for before the other was received.
  workload.OnTimestamp(MakeTimestamp(5, 2), MakeTimestamp(5, 3));
  workload.OnIds(1000, 10);
  workload.OnIds(1020, 5);
  workload.OnIds(1010, 10);
  CHECK(workload.newest() == MakeTimestamp(5, 3));
  CHECK(workload.Judge().verdict == LawReport::Verdict::kHolds);
}

TEST_CASE("TimestampWorkload: a timestamp that goes back or comes again is told, and so is an id") {
  TimestampWorkload back({});
  back.OnTimestamp(MakeTimestamp(5, 2), MakeTimestamp(5, 1));
  CHECK(back.Judge().kind == "order");
  TimestampWorkload twice({});
  twice.OnTimestamp(Timestamp(), MakeTimestamp(5, 1));
  twice.OnTimestamp(Timestamp(), MakeTimestamp(5, 1));
  CHECK(twice.Judge().kind == "twice");
  for (const auto& range : {std::pair<uint64_t, uint64_t>{1000, 1}, {1009, 3}, {995, 6}, {990, 40}, {1003, 2}}) {
    CAPTURE(range.first);
    const auto [first, count] = range;
    TimestampWorkload ids({});
    ids.OnIds(1000, 10);
    CHECK(ids.Judge().verdict == LawReport::Verdict::kHolds);
    ids.OnIds(first, count);
    CHECK(ids.Judge().kind == "ids");
  }
}

}  // namespace
}  // namespace orrery
