#pragma once

#include <cstdint>
#include <string>

/// The limits that control groups of version 1 or 2 put on a process. Each function reads a few small files, and gives
/// the lowest limit of the process's groups and of their ancestors, or 0 if there is none.
namespace orrery {

/// Where the kernel describes the groups.
struct CgroupFiles {
  std::string membership = "/proc/self/cgroup";
  std::string mount = "/sys/fs/cgroup";
};

/// In cores.
double CgroupCpuQuota(const CgroupFiles& files = {});
/// In bytes.
uint64_t CgroupMemoryLimit(const CgroupFiles& files = {});

}  // namespace orrery
