#pragma once

#include <cstdint>

#include "runtime/base/thread_hook.h"

namespace orrery {

class Fiber;
class Status;

/// Learns which fiber or request does what on this thread, so that the simulator can say what an operation waited for.
/// Production has no observer. No method may suspend or change what the observed code does.
class WorkObserver : public ThreadHook<WorkObserver> {
 public:
  virtual void OnSpawn(const Fiber& fiber) = 0;
  /// The thread enters `fiber`, or returns to its main stack if that is null.
  virtual void OnRun(const Fiber* fiber) = 0;
  /// The running code ends the wait of `fiber`. Deadlines and cancellations are not reported.
  virtual void OnNotify(const Fiber& fiber) = 0;
  /// Called on the stack of `fiber` when its wait is over, for whatever reason.
  virtual void OnWaited(const Fiber& fiber) = 0;
  /// The running code has made a Status that is an error.
  virtual void OnError(const Status& error) = 0;

  enum class CallStep : uint8_t { kSent, kArrived, kAnswered };
  /// `nonce` and `sequence` are the call's RpcCallId. After kArrived, the running code serves the call.
  virtual void OnCall(CallStep step, uint64_t nonce, uint64_t sequence) = 0;
};

}  // namespace orrery

/// ORRERY_OBSERVE(OnRun(fiber)) calls the method of the thread's WorkObserver, if there is one.
#define ORRERY_OBSERVE(call)                                                                               \
  do {                                                                                                     \
    if (::orrery::WorkObserver* const orrery_observer_ = ::orrery::WorkObserver::Current()) [[unlikely]] { \
      orrery_observer_->call;                                                                              \
    }                                                                                                      \
  } while (false)
