#pragma once

#include <chrono>
#include <cstddef>

namespace orrery {

/// Measures the resident size of this process, cheaply enough to ask for each request. For one thread.
class ResidentMemory {
 public:
  ResidentMemory() = default;
  ~ResidentMemory();
  ResidentMemory(const ResidentMemory&) = delete;
  ResidentMemory& operator=(const ResidentMemory&) = delete;

  /// In bytes, at most a millisecond old; 0 without /proc. Near `limit_bytes`, it first has the allocator return its
  /// free memory to the kernel, which blocks for at most a twentieth of the time.
  size_t Measure(size_t limit_bytes);

 private:
  size_t Read();

  int file_ = -1;
  size_t bytes_ = 0;
  std::chrono::steady_clock::time_point next_reading_;
  std::chrono::steady_clock::time_point next_trim_;
};

}  // namespace orrery
