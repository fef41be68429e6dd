#include "runtime/real/cores.h"

#include <sched.h>
#include <unistd.h>

#include <algorithm>
#include <filesystem>
#include <fstream>
#include <sstream>

#include "runtime/base/parse_digits.h"

namespace orrery {
namespace {

/// Empty if the machine has more cores than the type holds.
cpu_set_t AffinityMask() {
  cpu_set_t mask;
  if (sched_getaffinity(0, sizeof(mask), &mask) != 0) CPU_ZERO(&mask);
  return mask;
}

/// Returns 0 unless the group has a quota.
double QuotaOfGroup(const std::string& folder) {
  double quota = 0;
  double period = 0;
  if (!(std::ifstream(folder + "/cpu.max") >> quota >> period)) {
    std::ifstream(folder + "/cpu.cfs_quota_us") >> quota;
    std::ifstream(folder + "/cpu.cfs_period_us") >> period;
  }
  return quota > 0 && period > 0 ? quota / period : 0;
}

}  // namespace

double CgroupCpuQuota(const std::string& membership, const std::string& root) {
  double lowest = 0;
  std::ifstream groups(membership);
  for (std::string id, controllers, path;
       std::getline(groups, id, ':') && std::getline(groups, controllers, ':') && std::getline(groups, path);) {
    if (!controllers.empty() && ("," + controllers + ",").find(",cpu,") == std::string::npos) continue;
    for (std::filesystem::path group = path;; group = group.parent_path()) {
      const double quota = QuotaOfGroup(root + (controllers.empty() ? "" : "/cpu") + group.string());
      if (quota > 0 && (lowest == 0 || quota < lowest)) lowest = quota;
      if (group == group.parent_path()) break;
    }
  }
  return lowest;
}

uint32_t UsableCores() {
  const cpu_set_t mask = AffinityMask();
  auto cores = static_cast<double>(CPU_COUNT(&mask) > 0 ? CPU_COUNT(&mask) : sysconf(_SC_NPROCESSORS_ONLN));
  if (const double quota = CgroupCpuQuota("/proc/self/cgroup", "/sys/fs/cgroup"); quota > 0) {
    cores = std::min(cores, quota);
  }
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
