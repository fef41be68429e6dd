#include "sim/crash/inside_module.h"

#include <atomic>

#include "runtime/fiber/fiber.h"

namespace orrery::sim {
namespace {

InsideModule* newest_boundary = nullptr;  // lint: allow(global) signal handlers must find it

}  // namespace

InsideModule::InsideModule(std::string_view name, Code code)
    : name_(name), code_(code), fiber_(Fiber::Current()), older_(newest_boundary) {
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
