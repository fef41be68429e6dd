#include "cli/serve/this_machine.h"

#include <doctest/doctest.h>
#include <unistd.h>

#include <filesystem>
#include <fstream>

namespace orrery::cli {
namespace {

TEST_CASE("CgroupMemoryLimit: the lowest limit of a group and its ancestors counts") {
  const std::string root = std::filesystem::temp_directory_path() / ("orrery-cgroup-" + std::to_string(getpid()));
  const auto write = [&root](const std::string& path, const char* text) {
    std::filesystem::create_directories(std::filesystem::path(root + path).parent_path());
    std::ofstream(root + path) << text;
  };
  write("/two", "0::/a/b\n");
  write("/a/b/memory.max", "max\n");
  CHECK(CgroupMemoryLimit(root + "/two", root) == 0);
  write("/a/memory.max", "5000\n");
  write("/memory.max", "7000\n");
  CHECK(CgroupMemoryLimit(root + "/two", root) == 5000);
  write("/a/b/memory.high", "4000\n");
  CHECK(CgroupMemoryLimit(root + "/two", root) == 4000);
  write("/one", "5:cpu,cpuacct:/a\n4:memory:/c\n");
  write("/memory/c/memory.limit_in_bytes", "6000\n");
  CHECK(CgroupMemoryLimit(root + "/one", root) == 6000);
  CHECK(CgroupMemoryLimit(root + "/absent", root) == 0);
  std::filesystem::remove_all(root);
}

}  // namespace
}  // namespace orrery::cli
