#pragma once

#include <malloc.h>

#include <algorithm>
#include <cstdint>

#if __has_include(<mimalloc.h>)
#include <mimalloc.h>
// Null unless the program is linked with mimalloc.
#pragma weak mi_collect
#pragma weak mi_option_set
#endif

namespace orrery {

/// Sets how much freed memory glibc's allocator or mimalloc may keep, as a share of `memory_bytes`, the limit of the
/// whole process; 0: there is none. Call it only in a process that Orrery owns. Does nothing with another allocator.
///
/// A large buffer that goes back to the kernel is faulted in again, page by page, for the next copy of a value, which
/// lengthens turns. But one that stays counts as resident, in each thread's arena, and no budget sees it.
inline void TuneAllocator([[maybe_unused]] uint64_t memory_bytes = 0) {
#if defined(MI_MALLOC_VERSION)
  constexpr uint64_t kTight = uint64_t{1} << 30;  // What it keeps by default, some 70 MiB, fits into larger limits.
  constexpr int kKeptMs = 2;                      // With 0, reads of large values are ten times slower.
  if (&mi_option_set != nullptr && memory_bytes != 0 && memory_bytes < kTight) {
#if MI_MALLOC_VERSION < 210
    mi_option_set(mi_option_decommit_delay, kKeptMs);
    mi_option_set(mi_option_decommit_extend_delay, 0);
    mi_option_set(mi_option_segment_decommit_delay, 0);
#else
    mi_option_set(mi_option_purge_delay, kKeptMs);
#endif
  }
#endif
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
#if defined(MI_MALLOC_VERSION)
  if (&mi_collect != nullptr) mi_collect(true);
#endif
#if defined(__GLIBC__)
  malloc_trim(0);
#endif
}

}  // namespace orrery
