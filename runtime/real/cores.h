#pragma once

#include <cstdint>

#include "runtime/base/time.h"

/// The processor cores that this process may use. Every function reads a few small files of the kernel.
namespace orrery {

/// The cores of the affinity mask, or the quota of the control group if that is lower, rounded down. At least 1.
uint32_t UsableCores();

/// The sum of the times for which the cores of the affinity mask have been idle since the machine started. 0 if the
/// kernel does not say.
Duration IdleCoreTime();

}  // namespace orrery
