#pragma once

#include <string>

#include "runtime/base/status.h"

/// Samples of the heap, which the full TCMalloc of gperftools takes. A process has to start with it.
namespace orrery {

/// Returns ok if the process samples its heap already. Otherwise executes the program again, with the same arguments,
/// such that it does; then it returns only kUnavailable, if the library is missing, or kIoError. Call it before any
/// thread is started.
Status RestartWithHeapSampling();

/// As Process::HeapProfile. Call it on a fiber.
Result<std::string> SampleHeap();

}  // namespace orrery
