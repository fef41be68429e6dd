#include "cli/serve/this_machine.h"

#include <unistd.h>

#include <algorithm>

#include "runtime/real/cgroups.h"
#include "runtime/real/real_disk.h"

namespace orrery::cli {

Machine ThisMachinesMemory(uint32_t stores) {
  const int64_t pages = std::max<int64_t>(0, sysconf(_SC_PHYS_PAGES));
  return {.memory = static_cast<uint64_t>(pages * sysconf(_SC_PAGESIZE)),
          .cgroup_memory = CgroupMemoryLimit(),
          .stores = stores};
}

Machine ThisMachine(const std::string& data_directory, uint32_t stores) {
  const std::atomic<bool> ended = false;
  RealDisk disk(data_directory, &ended);
  const std::optional<uint64_t> free_bytes = disk.FreeBytes();
  Machine machine = ThisMachinesMemory(stores);
  machine.disk = free_bytes ? *free_bytes + disk.UsedBytes() : 0;
  return machine;
}

}  // namespace orrery::cli
