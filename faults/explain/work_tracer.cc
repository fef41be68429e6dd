#include "faults/explain/work_tracer.h"

#include <execinfo.h>
#include <fmt/core.h>

#include <optional>
#include <utility>

#include "runtime/base/random.h"
#include "runtime/fiber/fiber.h"
#include "sim/crash/call_stack.h"
#include "sim/heap_account.h"
#include "sim/inside_node.h"

namespace orrery::faults {
namespace {

/// Shorter waits are too many for a backtrace each, and explain no stall.
constexpr int64_t kLongWaitNanos = 20'000'000;

/// While it lives, the code is the harness's: it may use the operating system, and its memory is no node's.
struct InHarness {
  sim::OutsideNode outside;
  sim::HeapAccount::Scope uncounted{0};
};

std::string FramesText() {
  constexpr int kFramesMax = 24;
  void* frames[kFramesMax];
  const int count = backtrace(frames, kFramesMax);
  std::string text;
  for (int i = 0; i < count; ++i) {
    // A return address belongs to the instruction after the call.
    const std::optional<uintptr_t> offset = sim::OffsetInProgram(reinterpret_cast<uintptr_t>(frames[i]) - 1);
    if (offset) text += fmt::format(" {:#x}", *offset);
  }
  return text;
}

}  // namespace

void WorkTracer::Line(const std::string& text) {
  trace_.Line(last_event_.time_nanos, 0, "runtime", "work", text);
}

void WorkTracer::Enter(uint64_t task) {
  last_error_.clear();
  if (std::exchange(running_, task) != task) Line(fmt::format("run {}", task));
}

void WorkTracer::Append(const sim::EventRecord& event, const sim::Actor& actor) {
  if (next_ != nullptr) next_->Append(event, actor);
  const InHarness harness;
  last_event_ = event;
  // A handler without a fiber has returned by the next event, unless that is its own use of the disk.
  if (running_fiber_ == nullptr && event.kind != sim::EventKind::kDisk) Enter(0);
}

void WorkTracer::Flush() {
  if (next_ != nullptr) next_->Flush();
}

void WorkTracer::OnSpawn(const Fiber& fiber) {
  const InHarness harness;
  fibers_[&fiber] = {.task = ++tasks_};
  Line(fmt::format("spawn {} {}", tasks_, fiber.role()));
}

void WorkTracer::OnRun(const Fiber* fiber) {
  const InHarness harness;
  if (running_fiber_ != nullptr) running_fiber_->left_nanos = last_event_.time_nanos;
  running_fiber_ = fiber == nullptr ? nullptr : &fibers_[fiber];
  Enter(fiber == nullptr ? 0 : running_fiber_->task);
}

void WorkTracer::OnNotify(const Fiber& fiber) {
  const InHarness harness;
  FiberState& woken = fibers_[&fiber];
  woken.waker = running_;
  if (running_ == 0 && last_event_.kind == sim::EventKind::kStream) Line(fmt::format("reads {}", woken.task));
  if (!last_error_.empty()) Line(fmt::format("error {} {}", woken.task, std::exchange(last_error_, {})));
}

void WorkTracer::OnWaited(const Fiber& fiber) {
  const InHarness harness;
  FiberState& state = fibers_[&fiber];
  const uint64_t waker = std::exchange(state.waker, 0);
  const int64_t waited = last_event_.time_nanos - state.left_nanos;
  if (waited < kLongWaitNanos) return;
  Line(fmt::format("wait {} {} {} {} @{}", state.task, waited, waker, fiber.waiting_in(), FramesText()));
}

void WorkTracer::OnError(const Status& error) {
  if (running_ == 0) return;
  const InHarness harness;
  last_error_ = error.ToString();
  Line(fmt::format("error {} {}", running_, last_error_));
}

void WorkTracer::OnCall(CallStep step, uint64_t nonce, uint64_t sequence) {
  const InHarness harness;
  const uint64_t id = HashCombine(nonce, sequence);
  if (step != CallStep::kArrived) return Line(fmt::format("{} {}", step == CallStep::kSent ? "call" : "answer", id));
  running_ = ++tasks_;
  Line(fmt::format("serve {} {}", running_, id));
}

}  // namespace orrery::faults
