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

}  // namespace orrery::cli
