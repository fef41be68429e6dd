#include "cli/serve/this_machine.h"

#include <unistd.h>

#include <algorithm>
#include <filesystem>
#include <fstream>

#include "runtime/real/real_disk.h"

namespace orrery::cli {

uint64_t CgroupMemoryLimit(const std::string& membership, const std::string& root) {
  uint64_t lowest = UINT64_MAX;
  std::ifstream groups(membership);
  for (std::string id, controllers, path;
       std::getline(groups, id, ':') && std::getline(groups, controllers, ':') && std::getline(groups, path);) {
    if (!controllers.empty() && controllers != "memory") continue;
    for (std::filesystem::path group = path;; group = group.parent_path()) {
      // Above memory.high, processes are throttled.
      for (const char* name : {"/memory.max", "/memory.high", "/memory.limit_in_bytes"}) {
        std::ifstream file(root + (controllers.empty() ? "" : "/memory") + group.string() + name);
        if (uint64_t limit = 0; file >> limit && limit > 0) lowest = std::min(lowest, limit);
      }
      if (group == group.parent_path()) break;
    }
  }
  return lowest == UINT64_MAX ? 0 : lowest;
}

Machine ThisMachinesMemory(uint32_t stores) {
  const int64_t pages = std::max<int64_t>(0, sysconf(_SC_PHYS_PAGES));
  return {.memory = static_cast<uint64_t>(pages * sysconf(_SC_PAGESIZE)),
          .cgroup_memory = CgroupMemoryLimit("/proc/self/cgroup", "/sys/fs/cgroup"),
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
