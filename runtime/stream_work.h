#pragma once

#include "runtime/base/time.h"
#include "runtime/fiber/long_work.h"

namespace orrery {

/// For implementations of Stream: a peer that is always ready must not keep one fiber running forever. Suspends like
/// YieldAfterWork, except with a deadline of Instant::Min(), which asks for a call that does not suspend.
inline void YieldBeforeStreamCall(Deadline deadline) {
  constexpr size_t kSystemCallUnits = 5;
  CountWork(kSystemCallUnits);
  if (deadline.at() != Instant::Min()) YieldAfterWork(0);
}

}  // namespace orrery
