#include "server/machine_limits.h"

#include <doctest/doctest.h>

namespace orrery {
namespace {

constexpr uint64_t kGibibyte = uint64_t{1} << 30;

StoreOptions Fitted(const Machine& machine, const std::string& knobs = "") {
  Result<ClusterConfig> config =
      ParseClusterConfig("cluster_id = 1\n[[store]]\nid = 1\naddress = \"127.0.0.1:1\"\n" + knobs, "test");
  REQUIRE(config.ok());
  FitToMachine(machine, config->stated_knobs, config->options);
  CHECK(config->options.Validate().ok());
  return config->options;
}

TEST_CASE("machine limits: the memory limit follows the machine, its control group and the stores that share it") {
  CHECK(Fitted({.memory = 64 * kGibibyte}).memory_bytes == 16 * kGibibyte);
  CHECK(Fitted({.memory = 64 * kGibibyte}).engine.block_cache_bytes == 4 * kGibibyte);
  CHECK(Fitted({.memory = 64 * kGibibyte, .cgroup_memory = 5 * kGibibyte}).memory_bytes == 4 * kGibibyte);
  CHECK(Fitted({.memory = 64 * kGibibyte, .stores = 8}).memory_bytes == 2 * kGibibyte);
  CHECK(Fitted({.memory = 1000}).memory_bytes == kGibibyte / 4);
  CHECK(Fitted({}).memory_bytes == 0);
}

TEST_CASE("machine limits: the logs and the scrub follow the disk, unless they are stated") {
  const Machine large{.memory = 4 * kGibibyte, .disk = 4096 * kGibibyte, .stores = 2};
  CHECK(Fitted(large).region.log_bytes_max == 128 * kGibibyte);
  CHECK(Fitted(large).scrub_bytes_per_second == 2048 * kGibibyte / 86'400);
  CHECK(Fitted({.disk = kGibibyte}).scrub_bytes_per_second == 8 << 20);
  CHECK(Fitted(large, "[raft]\nlog_bytes_max = 4096\n").region.log_bytes_max == 4096);
  CHECK(Fitted(large, "[storage]\nscrub_bytes_per_second = 100000\n").scrub_bytes_per_second == 100'000);
}

TEST_CASE("machine limits: stated keys win, and the result is valid on any disk") {
  const StoreOptions options =
      Fitted({.memory = 64 * kGibibyte, .disk = kGibibyte},
             "[limits]\nmemory_bytes = 1073741824\n[storage]\nwrite_buffer_bytes = 268435456\nreserve_bytes = 0\n");
  CHECK(options.engine.block_cache_bytes == kGibibyte / 4);
  CHECK(options.engine.write_buffer_bytes == kGibibyte / 4);
  CHECK(options.reserve_bytes == 0);
  for (uint64_t disk = 1; disk < uint64_t{1} << 60; disk *= 7) CHECK(Fitted({.disk = disk}).reserve_bytes <= disk / 4);
}

}  // namespace
}  // namespace orrery
