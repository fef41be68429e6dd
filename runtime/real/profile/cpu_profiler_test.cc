#include <doctest/doctest.h>
#include <sys/mman.h>
#include <array>
#include <cstdint>
#include <ctime>

#include "runtime/real/profile/cpu_profiler.h"

namespace orrery {
namespace {

/// As code without frame pointers may.
void SpinWithFramePointer(const void* frame) {
  for (const std::clock_t began = std::clock(); std::clock() - began < CLOCKS_PER_SEC / 5;) {
    uint64_t steps = 1'000'000;
    asm volatile("xchg %1, %%rbp; 1: dec %0; jnz 1b; xchg %1, %%rbp" : "+c"(steps), "+d"(frame) : : "cc", "memory");
  }
}

TEST_CASE("CpuProfiler: a frame pointer that leads into a guard page does not end the process") {
  constexpr size_t kPageWords = 512;
  constexpr size_t kPageBytes = kPageWords * sizeof(void*);
  alignas(kPageBytes) std::array<void*, 2 * kPageWords> stack{};
  void* const guard = &stack[kPageWords];
  stack[0] = stack[1] = guard;
  REQUIRE(mprotect(guard, kPageBytes, PROT_NONE) == 0);
  CpuProfiler::Prepare();
  CpuProfiler profiler;
  for (void* const frame : {guard, static_cast<void*>(stack.data())}) {
    REQUIRE(profiler.Begin().ok());
    SpinWithFramePointer(frame);
    CHECK(!profiler.End().empty());
  }
  CHECK(mprotect(guard, kPageBytes, PROT_READ | PROT_WRITE) == 0);
}

}  // namespace
}  // namespace orrery
