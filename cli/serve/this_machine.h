#pragma once

#include <cstdint>
#include <string>

#include "server/machine_limits.h"

namespace orrery::cli {

/// Measures the memory of this machine, for one of `stores` stores. Blocks briefly.
Machine ThisMachinesMemory(uint32_t stores);
/// Measures the memory and disk of this machine, for one of `stores` stores with this data directory, which exists.
/// Blocks briefly.
Machine ThisMachine(const std::string& data_directory, uint32_t stores);

/// The lowest memory limit in bytes of the control groups in the file `membership` (as /proc/self/cgroup) and of their
/// ancestors, version 1 or 2, as mounted at `root`. 0: there is none.
uint64_t CgroupMemoryLimit(const std::string& membership, const std::string& root);

}  // namespace orrery::cli
