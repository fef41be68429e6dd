#pragma once

#include <utility>

#include "raft/region/leadership.h"
#include "runtime/fiber/future.h"

namespace orrery {

/// Leadership::Confirm for a fiber, with the same errors. Suspends, until `deadline` at most. `leadership` need only
/// be alive at the call, and may have ended by the return.
inline Status AwaitConfirmation(Leadership& leadership, Deadline deadline) {
  Promise<Unit> promise;
  Future<Unit> future = promise.GetFuture();
  leadership.Confirm(deadline, [promise = std::move(promise)](Status status) mutable {
    promise.Set(status.ok() ? Result<Unit>(Unit()) : Result<Unit>(std::move(status)));
  });
  return future.Get(deadline).status();
}

}  // namespace orrery
