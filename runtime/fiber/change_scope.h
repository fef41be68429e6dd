#pragma once

#include <string>
#include <utility>

#include "runtime/base/status.h"
#include "runtime/fiber/fiber.h"

namespace orrery {

/// Turns the failure `why` of a request that may have taken effect into kUnknownOutcome, and keeps its text.
inline Status UnknownOutcome(const Status& why) {
  return why.code() == StatusCode::kUnknownOutcome ? why : Status(StatusCode::kUnknownOutcome, why.ToString());
}

/// Remembers whether an operation of several steps may have changed anything yet. The error of a later step says that
/// nothing has happened, which is then no longer true of the whole operation. The scope covers the fiber that creates
/// it, but not that fiber's children. Scopes nest, and a change counts in all of them. Nothing suspends.
class ChangeScope {
 public:
  ChangeScope() : fiber_(Fiber::Current()) {
    if (fiber_ != nullptr) outer_ = std::exchange(fiber_->scopes_.changes, this);
  }
  ~ChangeScope() {
    if (fiber_ != nullptr) fiber_->scopes_.changes = outer_;
  }
  ChangeScope(const ChangeScope&) = delete;
  ChangeScope& operator=(const ChangeScope&) = delete;

  /// Records in the current fiber's scopes, if it has any, that a change has taken effect or may do so.
  static void NoteChange() {
    const Fiber* const fiber = Fiber::Current();
    for (ChangeScope* scope = fiber == nullptr ? nullptr : fiber->scopes_.changes; scope != nullptr;
         scope = scope->outer_)
      scope->changed_ = true;
  }

  /// The result of the whole operation, given that of its last step: after a change, an error is kUnknownOutcome.
  Status Conclude(Status last) const { return last.ok() || !changed_ ? std::move(last) : UnknownOutcome(last); }
  template <class T>
  Result<T> Conclude(Result<T> last) const {
    return last.ok() ? std::move(last) : Conclude(last.status());
  }
  /// As Conclude, but only for the retryable errors, which promise that nothing happened. Other errors are final
  /// answers that describe the state, and stay as they are.
  Status ConcludeIfRetryable(Status last) const { return IsRetryable(last.code()) ? Conclude(std::move(last)) : last; }

 private:
  Fiber* const fiber_;
  ChangeScope* outer_ = nullptr;
  bool changed_ = false;
};

/// Runs `operation`, which returns a Status or a Result, in a ChangeScope, and returns the scope's conclusion.
template <class Operation>
auto AsOneChange(Operation&& operation) {
  ChangeScope scope;
  return scope.Conclude(std::forward<Operation>(operation)());
}

}  // namespace orrery
