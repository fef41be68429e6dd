#include <doctest/doctest.h>

#include "runtime/fiber/test_loop.h"
#include "txn/latches.h"
#include "txn/lock_table.h"
#include "txn/lock_waits.h"
#include "txn/wait_graph.h"

// What the transactional commands of a store share.

namespace orrery::txn {
namespace {

TEST_CASE("Latches: whoever wants a held key waits, whatever the order in which keys are named") {
  TestLoop loop;
  Latches latches(100);
  std::string order;
  const auto take = [&](std::string name, std::vector<Bytes> keys) {
    return loop.domain.Spawn(FiberName("taker", Hash64(name)), [&, name, keys] {
      const Result<Latches::Hold> hold = latches.Take(keys, Deadline::Never());
      REQUIRE(hold.ok());
      order += name;
      loop.scheduler.SleepFor(seconds(1));
      order += name;
    });
  };
  const Task first = take("1", {"a", "b", "a"});
  const Task second = take("2", {"c", "b"});
  const Task third = take("3", {"d"});
  loop.Run();
  CHECK(order == "131322");
  CHECK(latches.keys() == 0);
}

TEST_CASE("Latches: too late, too many") {
  TestLoop loop;
  Latches latches(2);
  loop.Run([&] {
    const Result<Latches::Hold> hold = latches.Take({"a", "b"}, Deadline::Never());
    REQUIRE(hold.ok());
    CHECK(latches.Take({"a"}, Deadline::Never()).code() == StatusCode::kBusy);
  });
  loop.Run([&] {
    const Result<Latches::Hold> hold = latches.Take({"a"}, Deadline::Never());
    CHECK(latches.Take({"a"}, Deadline::After(loop.now, seconds(1))).code() == StatusCode::kTimeout);
  });
  CHECK(loop.ended);
  CHECK(latches.keys() == 0);
}

TEST_CASE("Lock table: readers wait for commits that may be before them, and for no others") {
  TestLoop loop;
  LockTable table;
  table.Raise(Timestamp(10));
  table.Raise(Timestamp(5));
  table.Raise(kNewest);
  CHECK(table.largest_read() == Timestamp(10));
  loop.Run([&] {
    const Deadline soon = Deadline::After(loop.now, seconds(1));
    {
      const LockTable::Hold hold = table.Lock({"b", "d"}, Timestamp(20));
      CHECK(table.AwaitFree({"b", "c"}, Timestamp(19), soon));
      CHECK_FALSE(table.AwaitFree({"b", "c"}, Timestamp(20), soon));
      CHECK(table.AwaitFree("c", "d", kNewest, soon));
      CHECK_FALSE(table.AwaitFree("c", "", kNewest, soon));
    }
    CHECK(table.AwaitFree("", "", kNewest, soon));
  });
  CHECK(loop.ended);
}

TEST_CASE("Lock waits: the oldest transaction is woken first, one at a time") {
  TestLoop loop;
  LockWaits waits;
  std::string order;
  const auto wait = [&](uint64_t start) {
    return loop.domain.Spawn(FiberName("waiter", start), [&, start] {
      LockWaits::Place place(waits, {.waiter = Timestamp(start), .holder = Timestamp(1), .row_key = "k"});
      const bool woken = place.Await(Deadline::After(loop.now, seconds(start)));
      order += std::to_string(start) + (woken ? "+" : "-");
    });
  };
  const Task late = wait(9);
  const Task early = wait(5);
  const Task middle = wait(7);
  const Task waker = loop.domain.Spawn("waker", [&] {
    loop.scheduler.SleepFor(seconds(1));
    waits.OnUnlocked("other");
    waits.OnUnlocked("k");
    waits.OnUnlocked("k");
  });
  loop.Run();
  CHECK(order.size() == 6);
  CHECK(order.find("5+") != std::string::npos);
  CHECK(order.find("7+") != std::string::npos);
  CHECK(order.find("9-") != std::string::npos);
  CHECK(waits.All().empty());
}

TEST_CASE("Wait graph: a long chain of waits fits on a fiber's stack") {
  constexpr uint64_t kWaits = 12'000;
  TestLoop loop;
  loop.Run([&] {
    WaitGraph graph;
    std::vector<Refusal::Wait> cycle;
    for (uint64_t i = 1; i <= kWaits; ++i) {
      cycle = graph.Add({.waiter = Timestamp(i), .holder = Timestamp(i % kWaits + 1), .row_key = "k"}, loop.now,
                        loop.now + seconds(1));
    }
    CHECK(cycle.size() == kWaits);
  });
  CHECK(loop.ended);
}

TEST_CASE("Wait graph: a circle is found when it closes, and names everybody in it") {
  const Instant now = Instant::FromNanos(0);
  const Instant later = now + seconds(5);
  const auto wait = [](uint64_t waiter, uint64_t holder, Bytes key = "k") {
    return Refusal::Wait{.waiter = Timestamp(waiter),
                         .holder = Timestamp(holder),
                         .row_key = std::move(key),
                         .tag = std::to_string(waiter)};
  };
  WaitGraph graph;
  CHECK(graph.Add(wait(1, 2), now, later).empty());
  CHECK(graph.Add(wait(2, 3), now, later).empty());
  CHECK(graph.Add(wait(2, 4, "l"), now, later).empty());
  CHECK(graph.Add(wait(4, 1), now, later) == std::vector{wait(1, 2), wait(2, 4, "l"), wait(4, 1)});
  CHECK(graph.Add(wait(3, 1), now, later).size() == 3);
  graph.Remove(wait(2, 3));
  CHECK(graph.Add(wait(3, 1), now, later).empty());
  CHECK(graph.size() == 3);
  // Whoever died while he waited is forgotten.
  CHECK(graph.Add(wait(4, 1), later, later + seconds(1)).empty());
  CHECK(graph.size() == 1);
}

}  // namespace
}  // namespace orrery::txn
