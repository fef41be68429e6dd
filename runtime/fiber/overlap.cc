#include "runtime/fiber/overlap.h"

#include <algorithm>

#include "runtime/fiber/task_group.h"

namespace orrery {
namespace {

/// Enough to keep a helper thread busy, and few enough that other requests do not queue for long behind them.
constexpr size_t kOverlappedFibersMax = 8;
/// Fewer steps do not pay for another fiber.
constexpr size_t kOverlappedStepsPerFiber = 32;

}  // namespace

Status RunOverlapped(Domain& domain, size_t count, FunctionRef<Status(size_t)> step) {
  size_t next = 0;
  size_t failed_at = count;
  Status failure;
  const auto work = [&] {
    while (next < count && failure.ok()) {
      const size_t index = next++;
      Status status = step(index);
      if (status.ok() || index > failed_at) continue;
      failed_at = index;
      failure = std::move(status);
    }
  };
  const size_t fibers = std::min(kOverlappedFibersMax, count / kOverlappedStepsPerFiber);
  if (fibers < 2) {
    work();
    return failure;
  }
  TaskGroup helpers(domain, "overlapped steps", fibers - 1);
  for (size_t i = 1; i < fibers; ++i) helpers.Spawn({"steps", i}, work);
  work();
  helpers.JoinAll();
  return failure;
}

}  // namespace orrery
