// ORRERY_MUTANT=NUMBER activates one mutant. ORRERY_MUTANT_COUNTS=FILE receives two 64-bit counters for each mutant:
// how often it was reached, and how often it would have differed. The caller creates the file with its full size.
#include "ci/tools/mutation/mutant_switch.h"

#include <fcntl.h>
#include <sys/mman.h>
#include <unistd.h>

#include <cstdint>
#include <cstdio>
#include <cstdlib>

namespace orrery::mutant {
namespace {

size_t active = SIZE_MAX;    // lint: allow(global) set before main()
uint64_t* counts = nullptr;  // lint: allow(global) set before main()

/// Runs before other initializers, which may be mutated. The counters are a shared mapping, so they survive a crash.
__attribute__((constructor(101))) void Load() {
  // NOLINTBEGIN(concurrency-mt-unsafe): there is no other thread yet.
  if (const char* number = std::getenv("ORRERY_MUTANT")) active = std::strtoull(number, nullptr, 10);
  const char* path = std::getenv("ORRERY_MUTANT_COUNTS");
  // NOLINTEND(concurrency-mt-unsafe)
  if (path == nullptr) return;
  const int file = open(path, O_RDWR | O_CLOEXEC);
  void* memory = MAP_FAILED;
  if (file >= 0) {
    memory = mmap(nullptr, static_cast<size_t>(lseek(file, 0, SEEK_END)), PROT_READ | PROT_WRITE, MAP_SHARED, file, 0);
  }
  if (memory == MAP_FAILED) {
    std::perror(path);
    _exit(1);
  }
  close(file);
  counts = static_cast<uint64_t*>(memory);
}

}  // namespace

bool Visit(size_t id, bool differs) {
  if (counts != nullptr) {
    ++counts[2 * id];
    counts[2 * id + 1] += differs ? 1 : 0;
  }
  return differs && id == active;
}

}  // namespace orrery::mutant
