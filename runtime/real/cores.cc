#include "runtime/real/cores.h"

#include <sched.h>
#include <unistd.h>

#include <algorithm>
#include <fstream>
#include <sstream>

#include "runtime/base/parse_digits.h"
#include "runtime/real/cgroups.h"

namespace orrery {
namespace {

/// Empty if the machine has more cores than the type holds.
cpu_set_t AffinityMask() {
  cpu_set_t mask;
  if (sched_getaffinity(0, sizeof(mask), &mask) != 0) CPU_ZERO(&mask);
  return mask;
}

}  // namespace

uint32_t UsableCores() {
  const cpu_set_t mask = AffinityMask();
  auto cores = static_cast<double>(CPU_COUNT(&mask) > 0 ? CPU_COUNT(&mask) : sysconf(_SC_NPROCESSORS_ONLN));
  if (const double quota = CgroupCpuQuota(); quota > 0) cores = std::min(cores, quota);
  return static_cast<uint32_t>(std::max(cores, 1.0));
}

Duration IdleCoreTime() {
  const cpu_set_t mask = AffinityMask();
  int64_t ticks = 0;
  std::ifstream stat("/proc/stat");
  for (std::string line; std::getline(stat, line) && line.starts_with("cpu");) {
    std::istringstream fields(line);
    std::string name;
    int64_t busy = 0;
    int64_t idle = 0;
    int64_t waiting = 0;
    if (!(fields >> name >> busy >> busy >> busy >> idle >> waiting)) continue;
    const auto core = ParseDigits<uint32_t>(name.substr(3));
    if (core && *core < CPU_SETSIZE && CPU_ISSET(*core, &mask)) ticks += idle + waiting;
  }
  return Duration(seconds(1)) / sysconf(_SC_CLK_TCK) * ticks;
}

}  // namespace orrery
