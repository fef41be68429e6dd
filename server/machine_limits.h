#pragma once

#include <cstdint>
#include <set>
#include <string>

#include "server/store_config.h"

namespace orrery {

/// The resources of the machine on which a store runs. Sizes are in bytes, and 0 means unknown.
struct Machine {
  uint64_t memory = 0;
  uint64_t cgroup_memory = 0;  ///< The limit of its control group.
  uint64_t disk = 0;           ///< What its data directory holds, plus the free space.
  uint32_t stores = 1;         ///< How many share the memory and the disk, this one included.
  bool is_dedicated = false;   ///< The stores were told to use its cores, so they take more of its memory too.
};

/// The memory limit of one store if none is set, in bytes. Requires: `machine.memory` is known. Pure.
uint64_t DefaultMemoryLimit(const Machine& machine);

/// Sets the memory limit, the disk reserve, and the sizes of caches, buffers and files that depend on them
/// (docs/reference/configuration.md, "Derived values"). Keys in `stated` keep their values. Valid options stay valid.
/// Pure.
void FitToMachine(const Machine& machine, const std::set<std::string, std::less<>>& stated, StoreOptions& options);

}  // namespace orrery
