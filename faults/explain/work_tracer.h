#pragma once

#include <cstdint>
#include <string>
#include <unordered_map>

#include "runtime/base/work_observer.h"
#include "sim/event_log.h"
#include "sim/trace.h"

namespace orrery::faults {

/// Writes the lines of kind `work` for --fibers, which say on whose behalf each other line of a trace was written. A
/// *task* is a fiber or the serving of one call, and has a number. The lines are:
///
///   spawn TASK ROLE     The running task starts a fiber.
///   run TASK            The following lines are this task's; 0 is nobody.
///   call ID             The running task sends a call.
///   serve TASK ID       The call arrives, and the new task runs.
///   answer ID           The call is answered.
///   reads TASK          The last event, a delivery on a stream, wakes this task.
///   error TASK TEXT     The task has made an error, or was woken by a task that had just made it.
///   wait TASK NANOS WAKER NAME @ FRAMES   A long wait is over. FRAMES are return addresses within the program.
class WorkTracer final : public WorkObserver, public sim::EventSink {
 public:
  /// `next` gets all events, and may be null. Both outlive the tracer.
  WorkTracer(sim::Trace& trace, sim::EventSink* next) : trace_(trace), next_(next) {}

  void Append(const sim::EventRecord& event, const sim::Actor& actor) override;
  void Flush() override;

  void OnSpawn(const Fiber& fiber) override;
  void OnRun(const Fiber* fiber) override;
  void OnNotify(const Fiber& fiber) override;
  void OnWaited(const Fiber& fiber) override;
  void OnError(const Status& error) override;
  void OnCall(CallStep step, uint64_t nonce, uint64_t sequence) override;

 private:
  struct FiberState {
    uint64_t task = 0;
    int64_t left_nanos = 0;  ///< When it last stopped running.
    uint64_t waker = 0;
  };

  void Line(const std::string& text);
  void Enter(uint64_t task);

  sim::Trace& trace_;
  sim::EventSink* next_;
  sim::EventRecord last_event_;
  std::unordered_map<const Fiber*, FiberState> fibers_;  ///< Never iterated.
  FiberState* running_fiber_ = nullptr;
  uint64_t running_ = 0;
  uint64_t tasks_ = 0;
  std::string last_error_;  ///< The running task's last error. The next task that it wakes inherits it.
};

}  // namespace orrery::faults
