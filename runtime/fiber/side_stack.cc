#include "runtime/fiber/side_stack.h"

#include <boost/context/detail/fcontext.hpp>

#include "runtime/base/assert.h"
#include "runtime/fiber/sanitizer.h"

namespace orrery {

SideStack::~SideStack() {
  sanitizer::DestroyFiberContext(memory_.tsan_fiber);
  sanitizer::Unpoison(memory_.low, static_cast<size_t>(memory_.top - memory_.low));
}

bool SideStack::Run(FunctionRef<void()> body) {
  const auto size = static_cast<size_t>(memory_.top - memory_.low);
  // The frames of the last body never returned, and the sanitizers still know them.
  sanitizer::Unpoison(memory_.low, size);
  sanitizer::DestroyFiberContext(memory_.tsan_fiber);
  memory_.tsan_fiber = sanitizer::CreateFiberContext();
  body_ = &body;
  inner_ = boost::context::detail::make_fcontext(memory_.top, size, [](boost::context::detail::transfer_t from) {
    auto* self = static_cast<SideStack*>(from.data);
    sanitizer::FinishSwitch(nullptr, &self->outer_low_, &self->outer_size_);
    self->outer_ = from.fctx;
    (*self->body_)();
    self->call_ = nullptr;
    self->Leave(true);
    ORRERY_UNREACHABLE("a finished body was resumed");
  });
  do Enter();
  while (call_ != nullptr && (*call_)());
  body_ = nullptr;
  return call_ == nullptr;
}

void SideStack::Outside(FunctionRef<bool()> call) {
  call_ = &call;
  Leave(false);
  call_ = nullptr;
}

void SideStack::Enter() {
  void* fake_stack = nullptr;
  sanitizer::StartSwitch(&fake_stack, memory_.low, static_cast<size_t>(memory_.top - memory_.low));
  outer_tsan_context_ = sanitizer::CurrentFiberContext();
  sanitizer::SwitchFiberContext(memory_.tsan_fiber);
  inner_ = boost::context::detail::jump_fcontext(inner_, this).fctx;
  sanitizer::FinishSwitch(fake_stack, nullptr, nullptr);
}

void SideStack::Leave(bool for_good) {
  void* fake_stack = nullptr;
  sanitizer::StartSwitch(for_good ? nullptr : &fake_stack, outer_low_, outer_size_);
  sanitizer::SwitchFiberContext(outer_tsan_context_);
  outer_ = boost::context::detail::jump_fcontext(outer_, nullptr).fctx;
  sanitizer::FinishSwitch(fake_stack, &outer_low_, &outer_size_);
}

}  // namespace orrery
