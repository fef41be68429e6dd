#pragma once

#include <cstdint>
#include <string>

#include "runtime/base/time.h"

/// The processor cores that this process may use. Every function reads a few small files of the kernel.
namespace orrery {

/// The cores of the affinity mask, or the quota of the control group if that is lower, rounded down. At least 1.
uint32_t UsableCores();

/// The sum of the times for which the cores of the affinity mask have been idle since the machine started. 0 if the
/// kernel does not say.
Duration IdleCoreTime();

/// The lowest CPU quota, in cores, of the control groups in the file `membership` (as /proc/self/cgroup) and of their
/// ancestors, version 1 or 2, as mounted at `root`. 0: there is none.
double CgroupCpuQuota(const std::string& membership, const std::string& root);

}  // namespace orrery
