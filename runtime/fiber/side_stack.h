#pragma once

#include <cstddef>

#include "runtime/base/function_ref.h"
#include "runtime/fiber/stack_pool.h"

namespace orrery {

/// A large stack on which a fiber runs foreign code, such as an interpreter. That code may be abandoned wherever it
/// calls Outside(), and no exception ever passes through it. In return it must not suspend, and must keep nothing on
/// the stack that needs a destructor while it calls Outside().
class SideStack {
 public:
  /// `memory`: the usable bytes, with a guard page below them. They outlive it.
  explicit SideStack(Stack memory) : memory_(memory) {}
  ~SideStack();
  SideStack(const SideStack&) = delete;
  SideStack& operator=(const SideStack&) = delete;

  /// Runs `body` on this stack; false if it was abandoned. Suspends and throws where calls of Outside() do.
  bool Run(FunctionRef<void()> body);
  /// For the body: runs `call` on the stack of Run's caller. Never returns if `call` returns false or throws.
  void Outside(FunctionRef<bool()> call);

 private:
  void Enter();
  void Leave(bool for_good);

  Stack memory_;
  const FunctionRef<void()>* body_ = nullptr;
  const FunctionRef<bool()>* call_ = nullptr;  ///< Null once the body has ended.
  void* inner_ = nullptr;                      ///< fcontext_t of the body.
  void* outer_ = nullptr;                      ///< fcontext_t of the caller.

  // For the sanitizers.
  const void* outer_low_ = nullptr;
  size_t outer_size_ = 0;
  void* outer_tsan_context_ = nullptr;
};

}  // namespace orrery
