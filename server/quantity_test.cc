#include "server/quantity.h"

#include <doctest/doctest.h>

#include "server/store_config.h"

namespace orrery {
namespace {

TEST_CASE("Quantity: sizes and times are exact, and anything else is refused") {
  CHECK(ParseQuantity("512MiB", "bytes") == 512 << 20);
  CHECK(ParseQuantity("1.5 gb", "bytes") == 1'500'000'000);
  CHECK(ParseQuantity("30s", "ms") == 30'000);
  CHECK(ParseQuantity("0.5H", "ms") == 1'800'000);
  for (const char* text : {"", "5", "s", ".s", "1.2.3s", "-1s", "1 s ", "0.5ms", "1MiB", "1e3s", "9999999999999999d"}) {
    CHECK_MESSAGE(!ParseQuantity(text, "ms"), text);
  }
  CHECK_FALSE(ParseQuantity("5s", "ticks"));
}

TEST_CASE("Quantity: the cluster file takes them, within each key's range") {
  const auto parse = [](const std::string& limits) {
    return ParseClusterConfig("cluster_id = 1\n[[store]]\nid = 1\naddress = \"a:1\"\n[limits]\n" + limits, "f");
  };
  const Result<ClusterConfig> config = parse("memory_bytes = \"512MiB\"\nstop_patience_ms = \"30s\"\n");
  REQUIRE(config.ok());
  CHECK(config->options.memory_bytes == 512 << 20);
  CHECK(config->options.stop_patience == seconds(30));
  CHECK(parse("memory_bytes = \"1MiB\"").status().message().starts_with("f:6: limits.memory_bytes: is 1048576;"));
  CHECK(parse("memory_bytes = \"30s\"").status().message().ends_with("such as \"512MiB\""));
}

}  // namespace
}  // namespace orrery
