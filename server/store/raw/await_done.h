#pragma once

#include "raft/kv/log_end.h"
#include "runtime/fiber/future.h"

namespace orrery {

/// Gives `begin` a callback and waits for what it is told: whether the outcome is that of an earlier request
/// (WriteOutcome::repeated). kTimeout, or kCancelled if it was dropped: nobody knows. Suspends.
template <class Begin>
Result<bool> AwaitDone(Begin begin, Deadline deadline) {
  Promise<bool> promise;
  Future<bool> future = promise.GetFuture();
  begin(WriteDone([promise = std::move(promise)](const Result<WriteOutcome>& outcome) mutable {
    promise.Set(outcome.ok() ? Result<bool>(outcome->repeated) : Result<bool>(outcome.status()));
  }));
  return future.Get(deadline);
}

}  // namespace orrery
