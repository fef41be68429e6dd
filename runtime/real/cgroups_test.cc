#include "runtime/real/cgroups.h"

#include <doctest/doctest.h>
#include <unistd.h>

#include <filesystem>
#include <fstream>

namespace orrery {
namespace {

/// A folder that stands in for the kernel's files.
struct FakeCgroups {
  ~FakeCgroups() { std::filesystem::remove_all(root); }
  void Write(const std::string& path, const char* text) const {
    std::filesystem::create_directories(std::filesystem::path(root + path).parent_path());
    std::ofstream(root + path) << text;
  }

  const std::string root = std::filesystem::temp_directory_path() / ("orrery-cgroup-" + std::to_string(getpid()));
  const CgroupFiles files{.membership = root + "/own", .mount = root};
};

TEST_CASE_FIXTURE(FakeCgroups, "CgroupCpuQuota: the lowest quota of a group and its ancestors counts") {
  CHECK(CgroupCpuQuota(files) == 0);
  Write("/own", "0::/a/b\n");
  Write("/a/b/cpu.max", "max 100000\n");
  CHECK(CgroupCpuQuota(files) == 0);
  Write("/a/cpu.max", "250000 100000\n");
  Write("/cpu.max", "400000 100000\n");
  CHECK(CgroupCpuQuota(files) == 2.5);
  Write("/own", "6:cpuset:/a\n5:cpu,cpuacct:/c\n");
  Write("/cpu/cpu.cfs_quota_us", "-1\n");
  Write("/cpu/cpu.cfs_period_us", "100000\n");
  CHECK(CgroupCpuQuota(files) == 0);
  Write("/cpu/c/cpu.cfs_quota_us", "150000\n");
  Write("/cpu/c/cpu.cfs_period_us", "50000\n");
  CHECK(CgroupCpuQuota(files) == 3);
}

TEST_CASE_FIXTURE(FakeCgroups, "CgroupMemoryLimit: the lowest limit of a group and its ancestors counts") {
  CHECK(CgroupMemoryLimit(files) == 0);
  Write("/own", "0::/a/b\n");
  Write("/a/b/memory.max", "max\n");
  CHECK(CgroupMemoryLimit(files) == 0);
  Write("/a/memory.max", "5000\n");
  Write("/memory.max", "7000\n");
  CHECK(CgroupMemoryLimit(files) == 5000);
  Write("/a/b/memory.high", "4000\n");
  CHECK(CgroupMemoryLimit(files) == 4000);
  Write("/own", "5:cpu,cpuacct:/a\n4:memory:/c\n");
  Write("/memory/c/memory.limit_in_bytes", "6000\n");
  CHECK(CgroupMemoryLimit(files) == 6000);
}

}  // namespace
}  // namespace orrery
