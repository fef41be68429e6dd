#pragma once

#include <malloc.h>

#include <algorithm>
#include <cstdint>

namespace orrery {

/// Sets how much freed memory glibc's allocator may keep, as a share of `memory_bytes`, the limit of the whole process;
/// 0: there is none. Call it only in a process that Orrery owns. Does nothing with another C library.
///
/// A large buffer that goes back to the kernel is faulted in again, page by page, for the next copy of a value, which
/// lengthens turns. But one that stays counts as resident, in each thread's arena, and no budget sees it.
inline void TuneAllocator([[maybe_unused]] uint64_t memory_bytes = 0) {
#if defined(__GLIBC__)
  constexpr uint64_t kAmple = uint64_t{4} << 30;  // Gives the largest threshold that glibc accepts.
  const uint64_t limit = memory_bytes == 0 ? kAmple : std::min(memory_bytes, kAmple);
  // NOLINTBEGIN(concurrency-mt-unsafe): mallopt takes the lock of the main arena, and its settings are single words.
  mallopt(M_MXFAST, 0);  // Fast bins are merged in one step, however many blocks they hold.
  mallopt(M_MMAP_THRESHOLD, static_cast<int>(limit / 128));
  mallopt(M_TRIM_THRESHOLD, static_cast<int>(limit / 32));
  // NOLINTEND(concurrency-mt-unsafe)
#endif
}

/// Returns the free pages of all arenas to the kernel. Blocks for a time that grows with their number.
inline void TrimAllocator() {
#if defined(__GLIBC__)
  malloc_trim(0);
#endif
}

}  // namespace orrery
