#pragma once

#include <algorithm>
#include <cstddef>
#include <iterator>

namespace orrery {

/// How much work a fiber may do between two suspensions. A unit is about one microsecond of CPU. Slices are shorter in
/// a turn of the loop in which other fibers have already worked.
inline constexpr size_t kWorkUnitsPerSlice = 1000;

/// The units for copying, parsing or encoding one item of `bytes` bytes.
constexpr size_t WorkOfBytes(size_t bytes) {
  return 1 + bytes / 512;
}

/// Call once per step of any loop whose length a client controls. Adds `units` to the work that the current fiber has
/// done since it last suspended, and yields to the event loop when its slice is used up. Work is counted,
/// not timed, so a simulated run yields at the same places every time.
///
/// May suspend and throw Cancelled: hold no iterator or reference into state that other fibers change, and do not call
/// it from a destructor. Never suspends outside a fiber or within a NoSuspendScope.
void YieldAfterWork(size_t units = 1);

/// Adds `units` without suspending; the fiber's next YieldAfterWork takes them into account.
void CountWork(size_t units);

/// The units counted since the current fiber last suspended; also valid within Scheduler::CallOnMainStack. For code
/// that cannot yield where it stands, but can stop early. Does not suspend.
size_t CountedWork();

/// Empties a container that only this fiber uses: destroying a million elements at once would stall the loop. Suspends
/// like YieldAfterWork.
template <class Container>
void ClearInSlices(Container& items) {
  while (!items.empty()) {
    items.erase(std::prev(items.end()));
    YieldAfterWork();
  }
}

/// Sorts a container that only this fiber uses. Suspends like YieldAfterWork.
template <class Container>
void SortInSlices(Container& items) {
  constexpr size_t kComparisonsPerUnit = 32;
  size_t comparisons = 0;
  std::sort(items.begin(), items.end(), [&comparisons](const auto& left, const auto& right) {
    if (++comparisons % kComparisonsPerUnit == 0) YieldAfterWork();
    return left < right;
  });
}

}  // namespace orrery
