// Records where a module throws, because that stack is gone when the exception is caught.

#include <dlfcn.h>

#include "runtime/fiber/sanitizer.h"
#include "sim/crash/call_stack.h"
#include "sim/crash/inside_module.h"

#if !defined(ORRERY_FIBER_ASAN) && !defined(ORRERY_FIBER_TSAN)

// Compilers declare the symbol themselves, and disagree on the types of its parameters.
[[noreturn]] void ThrowAndRecord(void* object, void* type, void (*destroy)(void*)) __asm__("__cxa_throw");

void ThrowAndRecord(void* object, void* type, void (*destroy)(void*)) {
  if (orrery::sim::InsideModule::Current() != nullptr) orrery::sim::LastThrowOfModule().Capture();
  static const auto next = reinterpret_cast<void (*)(void*, void*, void (*)(void*))>(dlsym(RTLD_NEXT, "__cxa_throw"));
  next(object, type, destroy);
  __builtin_unreachable();
}

#endif
