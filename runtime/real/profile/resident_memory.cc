#include "runtime/real/profile/resident_memory.h"

#include <fcntl.h>
#include <unistd.h>
#include <algorithm>
#include <array>
#include <charconv>

#include "runtime/real/profile/allocator.h"

namespace orrery {

ResidentMemory::~ResidentMemory() {
  if (file_ >= 0) close(file_);
}

size_t ResidentMemory::Read() {
  if (file_ < 0) file_ = open("/proc/self/statm", O_RDONLY | O_CLOEXEC);
  std::array<char, 128> text{};
  char* const end = text.data() + std::max<ssize_t>(0, pread(file_, text.data(), text.size(), 0));
  const char* const gap = std::find(text.data(), end, ' ');
  size_t pages = 0;
  if (gap != end) std::from_chars(gap + 1, end, pages);
  return pages * static_cast<size_t>(sysconf(_SC_PAGESIZE));
}

size_t ResidentMemory::Measure(size_t limit_bytes) {
  using std::chrono::steady_clock;
  constexpr int kPausePerTrim = 20;
  constexpr steady_clock::duration kTrimIntervalMin = std::chrono::milliseconds(50);
  const steady_clock::time_point now = steady_clock::now();
  if (now < next_reading_) return bytes_;
  next_reading_ = now + std::chrono::milliseconds(1);
  ShedFreePages(limit_bytes);
  bytes_ = Read();
  if (bytes_ < limit_bytes / 3 * 2 || now < next_trim_) return bytes_;
  TrimAllocator();
  next_trim_ = now + std::max(kTrimIntervalMin, (steady_clock::now() - now) * kPausePerTrim);
  return bytes_ = Read();
}

}  // namespace orrery
