#pragma once

#include <utility>

#include "runtime/base/assert.h"

namespace orrery {

/// The base class of an interface `Hook` through which tests reach code that has no Runtime. An instance is in force on
/// its thread while it exists. Instances nest like scopes, so the newest one must be destroyed first.
template <class Hook>
class ThreadHook {
 public:
  ThreadHook() : outer_(std::exchange(current_, this)) {}
  virtual ~ThreadHook() {
    ORRERY_ASSERT(current_ == this);
    current_ = outer_;
  }
  ThreadHook(const ThreadHook&) = delete;
  ThreadHook& operator=(const ThreadHook&) = delete;

  /// The newest instance on this thread, or null if there is none, as in production.
  static Hook* Current() { return static_cast<Hook*>(current_); }

 private:
  static constinit inline thread_local ThreadHook* current_ = nullptr;
  ThreadHook* outer_;
};

}  // namespace orrery
