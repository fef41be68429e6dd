#pragma once

#include <malloc.h>

#include <algorithm>
#include <cstddef>
#include <cstdint>

/// TCMalloc's C interface. The functions are null unless the program is linked with it.
extern "C" {
// NOLINTBEGIN(readability-identifier-naming)
[[gnu::weak]] void MallocExtension_ReleaseFreeMemory();
[[gnu::weak]] void MallocExtension_ReleaseToSystem(size_t bytes);
[[gnu::weak]] int MallocExtension_GetNumericProperty(const char* name, size_t* value);
[[gnu::weak]] int MallocExtension_SetNumericProperty(const char* name, size_t value);
// NOLINTEND(readability-identifier-naming)
}

namespace orrery {

/// How much freed memory an allocator may keep in a process with this limit; 0: there is none.
inline uint64_t FreeBytesKept(uint64_t memory_bytes) {
  constexpr uint64_t kAmple = uint64_t{4} << 30;  // Gives the largest threshold that glibc accepts.
  return (memory_bytes == 0 ? kAmple : std::min(memory_bytes, kAmple)) / 32;
}

/// Sets how much freed memory glibc's allocator or TCMalloc may keep, as a share of `memory_bytes`, the limit of the
/// whole process; 0: there is none. Call it only in a process that Orrery owns. Does nothing with another allocator.
///
/// A large buffer that goes back to the kernel is faulted in again, page by page, for the next copy of a value, which
/// lengthens turns. But one that stays counts as resident, in each thread's arena, and no budget sees it.
inline void TuneAllocator(uint64_t memory_bytes = 0) {
  const uint64_t kept = FreeBytesKept(memory_bytes);
  if (&MallocExtension_SetNumericProperty != nullptr) {
    MallocExtension_SetNumericProperty("tcmalloc.max_total_thread_cache_bytes", kept / 2);
  }
#if defined(__GLIBC__)
  // NOLINTBEGIN(concurrency-mt-unsafe): mallopt takes the lock of the main arena, and its settings are single words.
  mallopt(M_MXFAST, 0);  // Fast bins are merged in one step, however many blocks they hold.
  mallopt(M_MMAP_THRESHOLD, static_cast<int>(kept / 4));
  mallopt(M_TRIM_THRESHOLD, static_cast<int>(kept));
  // NOLINTEND(concurrency-mt-unsafe)
#endif
}

/// TCMalloc has no threshold for its free pages. This returns those beyond one to the kernel, and blocks for as long as
/// glibc would have in freeing them. Call it only in a process that Orrery owns.
inline void ShedFreePages(uint64_t memory_bytes) {
  if (&MallocExtension_GetNumericProperty == nullptr) return;
  size_t free_bytes = 0;
  MallocExtension_GetNumericProperty("tcmalloc.pageheap_free_bytes", &free_bytes);
  const uint64_t kept = std::min(2 * FreeBytesKept(memory_bytes), FreeBytesKept(0));
  if (free_bytes > kept) MallocExtension_ReleaseToSystem(free_bytes - kept);
}

/// Returns the free pages of all arenas to the kernel. Blocks for a time that grows with their number.
inline void TrimAllocator() {
  if (&MallocExtension_ReleaseFreeMemory != nullptr) MallocExtension_ReleaseFreeMemory();
#if defined(__GLIBC__)
  malloc_trim(0);
#endif
}

}  // namespace orrery
