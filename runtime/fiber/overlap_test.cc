#include "runtime/fiber/overlap.h"

#include <doctest/doctest.h>

#include <numeric>

#include "runtime/fiber/test_loop.h"

namespace orrery {
namespace {

TEST_CASE("Overlap: many waits overlap, and the values keep their order") {
  for (const size_t count : {0, 1, 63, 64, 1000}) {
    TestLoop loop;
    std::vector<size_t> items(count);
    std::iota(items.begin(), items.end(), 0);
    size_t waiting = 0;
    size_t most_waiting = 0;
    loop.Run([&] {
      const auto values = ReadOverlapped<size_t>(loop.domain, items, [&](size_t item) -> Result<size_t> {
        most_waiting = std::max(most_waiting, ++waiting);
        loop.scheduler.SleepFor(milliseconds(1 + item % 5));
        --waiting;
        return item;
      });
      CHECK(*values == items);
    });
    CHECK(loop.ended);
    CHECK(most_waiting == (count == 1000 ? 8 : count == 64 ? 2 : std::min<size_t>(count, 1)));
  }
}

TEST_CASE("Overlap: the error of the lowest index is returned, though a later step failed first") {
  TestLoop loop;
  size_t begun = 0;
  loop.Run([&] {
    const Status status = RunOverlapped(loop.domain, 1000, [&](size_t index) {
      ++begun;
      loop.scheduler.SleepFor(milliseconds(index == 2 ? 9 : index == 5 ? 1 : 3));
      return index == 2 || index == 5 ? Status(StatusCode::kCorruption, std::to_string(index)) : Status::Ok();
    });
    CHECK(status.message() == "2");
  });
  CHECK(loop.ended);
  CHECK(begun == 8);
}

TEST_CASE("Overlap: no step outlives a caller that is killed") {
  TestLoop loop;
  size_t ended = 0;
  {
    const Task caller = loop.domain.Spawn("caller", [&] {
      RunOverlapped(loop.domain, 1000, [&](size_t) {
        loop.scheduler.SleepFor(seconds(1));
        ++ended;
        return Status::Ok();
      }).IgnoreError();
    });
    while (ended == 0) REQUIRE(loop.Turn());
  }
  const size_t before = ended;
  loop.Run();
  CHECK(ended == before);
}

}  // namespace
}  // namespace orrery
