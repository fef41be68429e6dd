#include "runtime/fiber/retry.h"

#include <tuple>

#include "runtime/clock.h"
#include "runtime/fiber/scheduler.h"
#include "runtime/fiber/wait_queue.h"
#include "runtime/runtime.h"

namespace orrery {

Status Retry(Runtime& runtime, Backoff pauses, Deadline deadline, FunctionRef<NextTry()> attempt) {
  Status why;
  do {
    NextTry next = attempt();
    if (next.when_ == NextTry::When::kNever) return std::move(next.status_);
    const Instant now = runtime.clock.Now();
    if (deadline.PassedAt(now)) return why.code() == next.status_.code() ? why : next.status_;
    why = std::move(next.status_);
    if (next.when_ == NextTry::When::kNow) continue;
    const Deadline pause_end = deadline.Earlier(next.latest_).Earlier(Deadline::After(now, pauses.Next()));
    if (next.wake_ != nullptr) {
      std::ignore = next.wake_->WaitUntil(pause_end);
    } else {
      runtime.scheduler.SleepUntil(pause_end.at());
    }
  } while (!deadline.PassedAt(runtime.clock.Now()));
  return why;
}

bool PollUntil(Runtime& runtime, Duration interval, Deadline deadline, FunctionRef<bool()> condition) {
  const auto check = [&]() -> NextTry {
    return condition() ? Status::Ok() : NextTry::Later({StatusCode::kTimeout, "not yet"});
  };
  return Retry(runtime, Backoff::Every(interval), deadline, check).ok() || condition();
}

}  // namespace orrery
