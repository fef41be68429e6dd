#include "runtime/real/cgroups.h"

#include <filesystem>
#include <fstream>
#include <vector>

namespace orrery {
namespace {

/// The folders of the process's groups that `controller` may limit, and of their ancestors.
std::vector<std::string> CgroupFolders(const CgroupFiles& files, const std::string& controller) {
  std::vector<std::string> folders;
  std::ifstream groups(files.membership);
  for (std::string id, controllers, path;
       std::getline(groups, id, ':') && std::getline(groups, controllers, ':') && std::getline(groups, path);) {
    const bool is_version_2 = controllers.empty();
    if (!is_version_2 && ("," + controllers + ",").find("," + controller + ",") == std::string::npos) continue;
    for (std::filesystem::path group = path;; group = group.parent_path()) {
      folders.push_back(files.mount + (is_version_2 ? "" : "/" + controller) + group.string());
      if (group == group.parent_path()) break;
    }
  }
  return folders;
}

template <class Number>
void LowerLimit(Number& lowest, Number limit) {
  if (limit > 0 && (lowest == 0 || limit < lowest)) lowest = limit;
}

}  // namespace

double CgroupCpuQuota(const CgroupFiles& files) {
  double lowest = 0;
  for (const std::string& folder : CgroupFolders(files, "cpu")) {
    double quota = 0;
    double period = 0;
    if (!(std::ifstream(folder + "/cpu.max") >> quota >> period)) {
      std::ifstream(folder + "/cpu.cfs_quota_us") >> quota;
      std::ifstream(folder + "/cpu.cfs_period_us") >> period;
    }
    if (period > 0) LowerLimit(lowest, quota / period);
  }
  return lowest;
}

uint64_t CgroupMemoryLimit(const CgroupFiles& files) {
  uint64_t lowest = 0;
  for (const std::string& folder : CgroupFolders(files, "memory")) {
    // Above memory.high, processes are throttled.
    for (const char* name : {"/memory.max", "/memory.high", "/memory.limit_in_bytes"}) {
      if (uint64_t limit = 0; std::ifstream(folder + name) >> limit) LowerLimit(lowest, limit);
    }
  }
  return lowest;
}

}  // namespace orrery
