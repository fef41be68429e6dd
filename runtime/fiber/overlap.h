#pragma once

#include <cstddef>
#include <utility>
#include <vector>

#include "runtime/base/function_ref.h"
#include "runtime/base/status.h"
#include "runtime/fiber/domain.h"

namespace orrery {

/// Calls `step` with every index below `count`, from several fibers of `domain` if there are many, so that their waits
/// for a helper thread overlap. Steps begin in order of index and may suspend. None begins after one has failed.
/// Returns the error with the lowest index. Suspends until every step that began has ended; throws Cancelled.
Status RunOverlapped(Domain& domain, size_t count, FunctionRef<Status(size_t)> step);

/// Returns the results of `read` for each of `items`, in their order, or the first error. `read` returns a Result and
/// runs as a step of RunOverlapped.
template <class Value, class Items, class Read>
Result<std::vector<Value>> ReadOverlapped(Domain& domain, const Items& items, const Read& read) {
  std::vector<Value> values(items.size());
  ORRERY_RETURN_IF_ERROR(RunOverlapped(domain, items.size(), [&](size_t i) -> Status {
    ORRERY_ASSIGN_OR_RETURN(values[i], read(items[i]));
    return Status::Ok();
  }));
  return values;
}

}  // namespace orrery
