#include "sim/crash/inside_module.h"

#include <pthread.h>

#include <atomic>

#include "runtime/fiber/fiber.h"
#include "sim/inside_node.h"

namespace orrery::sim {
namespace {

InsideModule* newest_boundary = nullptr;  // lint: allow(global) signal handlers must find it

void ForbidInModule(const char* function) {
  if (InsideModule::Current() != nullptr) ReportForbiddenCall(function);
}

/// Notices exit() and fork() also if the C library calls them, which no replacement of those functions sees. After
/// either, a run would not have exactly one report.
struct ProcessWatch {
  ProcessWatch() {
    // While it is loaded, a module may use the operating system.
    const auto before_fork = [] {
      if (orrery_sim_inside_node > 0) ForbidInModule("fork");
    };
    pthread_atfork(before_fork, nullptr, nullptr);
  }
  ~ProcessWatch() { ForbidInModule("exit"); }
};

}  // namespace

InsideModule::InsideModule(std::string_view name, Code code)
    : name_(name), code_(code), fiber_(Fiber::Current()), older_(newest_boundary) {
  thread_local const ProcessWatch watch;  // lint: allow(thread_local) exit() destroys it before static objects
  std::atomic_signal_fence(std::memory_order_seq_cst);
  newest_boundary = this;
}

InsideModule::~InsideModule() {
  InsideModule** link = &newest_boundary;
  while (*link != this) link = &(*link)->older_;
  *link = older_;
}

const InsideModule* InsideModule::Current() {
  for (const InsideModule* boundary = newest_boundary; boundary != nullptr; boundary = boundary->older_) {
    if (boundary->fiber_ == Fiber::Current()) return boundary->code_ == Code::kClient ? nullptr : boundary;
  }
  return nullptr;
}

}  // namespace orrery::sim
