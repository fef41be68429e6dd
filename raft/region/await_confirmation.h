#pragma once

#include <utility>

#include "raft/region/leadership.h"
#include "runtime/fiber/future.h"

namespace orrery {

/// Calls Leadership::Confirm and waits for its result. Suspends, at most until `deadline`. `leadership` need only be
/// alive at the call, and may have ended by the return.
inline Status AwaitConfirmation(Leadership& leadership, Deadline deadline) {
  Promise<Unit> promise;
  Future<Unit> future = promise.GetFuture();
  leadership.Confirm(deadline, [promise = std::move(promise)](Status status) mutable {
    promise.Set(status.ok() ? Result<Unit>(Unit()) : Result<Unit>(std::move(status)));
  });
  return future.Get(deadline).status();
}

}  // namespace orrery
