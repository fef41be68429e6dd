#pragma once

#include "runtime/base/function_ref.h"

namespace orrery {

class Fiber;
class Scheduler;

/// Scheduler::RunReady for a loop that has a time budget. `is_over` is asked after each resumption; once it returns
/// true, the remaining ready fibers keep their order for the next turn. One ready fiber and one that yielded in
/// YieldAfterWork run in any case, so neither kind starves. Call it on the main stack.
void RunReadyUntil(Scheduler& scheduler, FunctionRef<bool()> is_over);

/// Scheduler::RunReady for the simulator. `is_held` is asked before each resumption. A fiber that it holds does not
/// run, and does not count as ready, until ReleaseHeldFibers; it can still be killed. Call both on the main stack.
void RunReadyExcept(Scheduler& scheduler, FunctionRef<bool(const Fiber&)> is_held);
void ReleaseHeldFibers(Scheduler& scheduler);

}  // namespace orrery
