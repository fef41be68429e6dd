#pragma once

#include <cstddef>

namespace orrery {

/// How much work a fiber may do between two suspensions. A unit is about one microsecond of CPU.
inline constexpr size_t kWorkUnitsPerSlice = 1000;

/// The units for copying, parsing or encoding one item of `bytes` bytes.
constexpr size_t WorkOfBytes(size_t bytes) {
  return 1 + bytes / 512;
}

/// Call once per step of any loop whose length a client controls. Adds `units` to the work that the current fiber has
/// done since it last suspended, and yields to the event loop when that reaches kWorkUnitsPerSlice. Work is counted,
/// not timed, so a simulated run yields at the same places every time.
///
/// May suspend and throw Cancelled: hold no iterator or reference into state that other fibers change, and do not call
/// it from a destructor. Never suspends outside a fiber or within a NoSuspendScope.
void YieldAfterWork(size_t units = 1);

/// Adds `units` without suspending; the fiber's next YieldAfterWork takes them into account.
void CountWork(size_t units);

}  // namespace orrery
