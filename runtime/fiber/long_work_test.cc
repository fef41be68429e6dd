#include "runtime/fiber/long_work.h"

#include <doctest/doctest.h>

#include <numeric>

#include "runtime/fiber/test_loop.h"
#include "runtime/fiber/turn.h"

namespace orrery {
namespace {

TEST_CASE("Long work: many endless loops share one slice per turn, and all make progress") {
  TestLoop loop;
  std::vector<size_t> steps(50);
  size_t heartbeats = 0;
  TaskGroup fibers(loop.domain, "fibers", steps.size() + 1);
  for (size_t i = 0; i < steps.size(); ++i) {
    REQUIRE(fibers.TrySpawn({"worker", i}, [&steps, i] {
      for (;; ++steps[i]) YieldAfterWork();
    }));
  }
  REQUIRE(fibers.TrySpawn("heartbeat", [&] {
    for (;; ++heartbeats) loop.scheduler.Yield();
  }));
  const auto total = [&] { return std::accumulate(steps.begin(), steps.end(), size_t{0}); };
  loop.Turn();
  CHECK(total() < steps.size() * kWorkUnitsPerSlice / 5);
  for (size_t turn = 1; turn <= steps.size(); ++turn) {
    const size_t before = total();
    loop.Turn();
    CHECK(total() - before == kWorkUnitsPerSlice);
    CHECK(heartbeats == turn);
  }
  CHECK(*std::min_element(steps.begin(), steps.end()) > kWorkUnitsPerSlice);
  fibers.CancelAll();
  loop.Run();
  CHECK(fibers.count() == 0);
}

TEST_CASE("Long work: nothing suspends where that is forbidden; the work counts afterwards") {
  YieldAfterWork(kWorkUnitsPerSlice);
  TestLoop loop;
  int stage = 0;
  const Task task = loop.domain.Spawn("worker", [&] {
    Scheduler::CallOnMainStack([] { YieldAfterWork(kWorkUnitsPerSlice); });
    {
      const NoSuspendScope scope("test");
      YieldAfterWork();
    }
    stage = 1;
    YieldAfterWork();
    stage = 2;
  });
  loop.Turn();
  CHECK(stage == 1);
  loop.Turn();
  CHECK(stage == 2);
}

TEST_CASE("Long work: a turn that is over at once still runs a ready fiber and a long loop") {
  TestLoop loop;
  size_t slices = 0;
  size_t yields = 0;
  const Task worker = loop.domain.Spawn("worker", [&] {
    for (;; ++slices) YieldAfterWork(kWorkUnitsPerSlice);
  });
  const Task other = loop.domain.Spawn("other", [&] {
    for (;; ++yields) loop.scheduler.Yield();
  });
  loop.Turn();
  for (int turn = 0; turn < 10; ++turn) RunReadyUntil(loop.scheduler, [] { return true; });
  CHECK(slices == 10);
  CHECK(yields == 10);
}

}  // namespace
}  // namespace orrery
