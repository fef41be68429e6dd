#include "runtime/real/cores.h"

#include <doctest/doctest.h>
#include <unistd.h>

#include <filesystem>
#include <fstream>

namespace orrery {
namespace {

TEST_CASE("CgroupCpuQuota: the lowest quota of a group and its ancestors counts") {
  const std::string root = std::filesystem::temp_directory_path() / ("orrery-cores-" + std::to_string(getpid()));
  const auto write = [&root](const std::string& path, const char* text) {
    std::filesystem::create_directories(std::filesystem::path(root + path).parent_path());
    std::ofstream(root + path) << text;
  };
  write("/two", "0::/a/b\n");
  write("/a/b/cpu.max", "max 100000\n");
  CHECK(CgroupCpuQuota(root + "/two", root) == 0);
  write("/a/cpu.max", "250000 100000\n");
  write("/cpu.max", "400000 100000\n");
  CHECK(CgroupCpuQuota(root + "/two", root) == 2.5);
  write("/one", "6:cpuset:/a\n5:cpu,cpuacct:/c\n");
  write("/cpu/cpu.cfs_quota_us", "-1\n");
  write("/cpu/cpu.cfs_period_us", "100000\n");
  CHECK(CgroupCpuQuota(root + "/one", root) == 0);
  write("/cpu/c/cpu.cfs_quota_us", "150000\n");
  write("/cpu/c/cpu.cfs_period_us", "50000\n");
  CHECK(CgroupCpuQuota(root + "/one", root) == 3);
  CHECK(CgroupCpuQuota(root + "/absent", root) == 0);
  std::filesystem::remove_all(root);
}

}  // namespace
}  // namespace orrery
