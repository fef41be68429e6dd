#include "server/store/raw/read_budget.h"

#include <doctest/doctest.h>

#include <algorithm>
#include <vector>

#include "runtime/fiber/test_loop.h"

namespace orrery {
namespace {

constexpr size_t kTestBudgetBytes = 3200;

/// Reads that grow by 100 bytes a millisecond.
struct BudgetedReads {
  void Run(size_t count, size_t bytes, Duration timeout = hours(1)) {
    std::vector<Task> reads;
    reads.reserve(count);
    for (size_t i = 0; i < count; ++i) {
      reads.push_back(loop.domain.Spawn({"read", i}, [this, bytes, timeout] {
        const Status status = Read(bytes, Deadline::After(loop.now, timeout));
        done += status.ok() ? 1 : 0;
        busy += status.code() == StatusCode::kBusy ? 1 : 0;
      }));
    }
    loop.Run();
  }
  Status Read(size_t bytes, Deadline deadline) {
    ReadBudget::Ticket ticket(budget, deadline);
    Status status = ticket.Begin();
    size_t own = 0;
    while (status.ok() && own < bytes) {
      status = ticket.Grow(own + 100);
      if (!status.ok()) break;
      own += 100;
      held += 100;
      peak = std::max(peak, held);
      loop.scheduler.SleepFor(milliseconds(1));
    }
    held -= own;
    return status;
  }

  TestLoop loop;
  ReadBudget budget{kTestBudgetBytes};
  size_t held = 0;
  size_t peak = 0;
  size_t done = 0;
  size_t busy = 0;
};

TEST_CASE("ReadBudget: small reads run side by side, and large ones after them stay within the budget plus one") {
  BudgetedReads reads;
  reads.Run(200, 100);
  CHECK(reads.peak == ReadBudget::kReadsMax * 100);
  reads.Run(100, 5000);
  CHECK(reads.done == 300);
  CHECK(reads.peak <= kTestBudgetBytes + 5000);
  CHECK(reads.budget.reserved_bytes() == 0);
}

TEST_CASE("ReadBudget: a read that waits beyond its deadline is refused and keeps nothing") {
  BudgetedReads reads;
  reads.Run(20, 5000, milliseconds(10));
  CHECK(reads.done == 1);
  CHECK(reads.busy == 19);
  CHECK(reads.budget.reserved_bytes() == 0);
}

}  // namespace
}  // namespace orrery
