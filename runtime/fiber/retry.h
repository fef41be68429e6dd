#pragma once

#include <utility>

#include "runtime/base/backoff.h"
#include "runtime/base/function_ref.h"
#include "runtime/base/status.h"
#include "runtime/base/time.h"

namespace orrery {

class WaitQueue;
struct Runtime;

/// What an attempt tells Retry to do next. A plain Status ends the loop with that result, so ORRERY_RETURN_IF_ERROR
/// works inside an attempt. Each `why` is the result of the loop if the deadline prevents another attempt.
class [[nodiscard]] NextTry {
 public:
  // NOLINTNEXTLINE(google-explicit-constructor): an attempt returns its final result as it is.
  NextTry(Status result) : status_(std::move(result)) {}

  /// Another attempt follows after the next pause. A notification of `wake`, which may be null, ends the pause early.
  static NextTry Later(Status why, WaitQueue* wake = nullptr) { return {When::kLater, std::move(why), wake}; }
  /// Another attempt follows without a pause. Requires: this one has suspended or made progress.
  static NextTry Now(Status why) { return {When::kNow, std::move(why), nullptr}; }

  /// Ends the pause at `latest`, if it would last longer.
  NextTry NotAfter(Deadline latest) && {
    latest_ = latest;
    return std::move(*this);
  }

 private:
  friend Status Retry(Runtime&, Backoff, Deadline, FunctionRef<NextTry()>);
  enum class When : uint8_t { kNever, kNow, kLater };

  NextTry(When when, Status why, WaitQueue* wake) : when_(when), status_(std::move(why)), wake_(wake) {
    ORRERY_ASSERT(!status_.ok());
  }

  When when_ = When::kNever;
  Status status_;
  WaitQueue* wake_ = nullptr;
  Deadline latest_;
};

/// Calls `attempt` until it returns a final result or the deadline has passed, and pauses between the calls. The first
/// call is always made, and no pause lasts beyond the deadline. An attempt that the deadline cut short says less than
/// the one before it, so of two reasons with the same code the earlier one is returned then. Suspends.
Status Retry(Runtime& runtime, Backoff pauses, Deadline deadline, FunctionRef<NextTry()> attempt);

/// Checks `condition` at the given interval, and for the last time at the deadline. Returns whether it held. Suspends.
bool PollUntil(Runtime& runtime, Duration interval, Deadline deadline, FunctionRef<bool()> condition);

}  // namespace orrery
