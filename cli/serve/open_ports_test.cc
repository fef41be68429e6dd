#include "cli/serve/open_ports.h"

#include <doctest/doctest.h>

#include "server/redis/cluster/door_name.h"

namespace orrery::cli {
namespace {

/// The settings and addresses that warnings name. Nothing listens at any of them.
std::string OpenPortsOf(const StoreConfig& config, const RealOptions& options) {
  struct NamingLog final : Log {
    bool Enabled(LogLevel level) const override { return level == LogLevel::kWarn; }
    void Write(LogLevel, std::string_view, std::string_view message) override {
      named += std::string(message.substr(0, message.find(" is open"))) + "; ";
    }
    std::string named;
  } log;
  WarnOfOpenPorts(log, config, options);
  return log.named;
}

TEST_CASE("Open ports: loopback is not named, whatever others are told") {
  StoreConfig config{.address = "192.0.2.1:1", .status_address = "[::1]:2"};
  config.doors = {{kTikvDoor, "192.0.2.1:3"}, {kRedisDoor, "[::ffff:127.0.0.1]:4"}};
  RealOptions options{.listen_address = "127.0.0.2:1", .listen_instead = {{"192.0.2.1:3", "127.0.0.2:3"}}};
  CHECK(OpenPortsOf(config, options).empty());
  options.listen_instead["192.0.2.1:3"] = "[::]:3";
  CHECK(OpenPortsOf(config, options) == "tikv_address [::]:3; ");
}

TEST_CASE("Open ports: each is named until it asks for credentials") {
  StoreConfig config{.status_address = "0.0.0.0:2"};
  config.doors = {{kPdRawDoor, "192.0.2.1:3"}, {kRedisDoor, "0.0.0.0:4"}};
  config.tls = {.certificate = "c", .key = "k"};
  RealOptions options{.listen_address = "192.0.2.1:1", .cluster_tls = {.mode = ClusterTlsMode::kDial}};
  CHECK(OpenPortsOf(config, options) ==
        "address 192.0.2.1:1; pd_raw_address 192.0.2.1:3; redis_address 0.0.0.0:4; status_address 0.0.0.0:2; ");
  options.cluster_tls.mode = ClusterTlsMode::kRequire;
  config.redis_password = "p";
  CHECK(OpenPortsOf(config, options) == "pd_raw_address 192.0.2.1:3; status_address 0.0.0.0:2; ");
  config.redis_password.clear();
  config.tls.ca = "a";
  CHECK(OpenPortsOf(config, options) == "status_address 0.0.0.0:2; ");
}

}  // namespace
}  // namespace orrery::cli
