#include "faults/run/violation.h"

extern "C" __attribute__((noinline)) void orrery_violation() {
  asm volatile("");  // Otherwise the compiler would drop the calls of a function without an effect.
}
