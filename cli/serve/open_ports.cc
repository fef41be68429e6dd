#include "cli/serve/open_ports.h"

#include <algorithm>

#include "runtime/real/address.h"
#include "server/redis/cluster/door_name.h"

namespace orrery::cli {
namespace {

bool IsLoopback(const std::string& address) {
  const Result<boost::asio::ip::tcp::endpoint> endpoint = ResolveBlocking(address);
  if (!endpoint.ok()) return false;
  const boost::asio::ip::address ip = endpoint->address();
  if (!ip.is_v6() || !ip.to_v6().is_v4_mapped()) return ip.is_loopback();
  return boost::asio::ip::make_address_v4(boost::asio::ip::v4_mapped, ip.to_v6()).is_loopback();
}

}  // namespace

void WarnIfOpen(Log& log, std::string_view setting, const std::string& address, std::string_view consequence) {
  if (address.empty() || IsLoopback(address)) return;
  ORRERY_LOG(log, LogLevel::kWarn, "security",
             "{} {} is open beyond loopback without authentication: anyone who can connect {}", setting, address,
             consequence);
}

void WarnOfOpenPorts(Log& log, const StoreConfig& config, const RealOptions& options) {
  if (config.auth.required) return;  // Every port asks for credentials.
  const auto check = [&](std::string_view key, const std::string& address, std::string_view consequence) {
    const auto instead = options.listen_instead.find(address);
    WarnIfOpen(log, key, instead == options.listen_instead.end() ? address : instead->second, consequence);
  };
  if (options.cluster_tls.mode != ClusterTlsMode::kRequire) {
    check("address", options.listen_address, "controls the cluster and all data; see cluster_tls.mode = \"require\"");
  }
  const bool asks_for_certificates = config.tls.wanted() && config.tls.has_ca();
  for (const auto& [protocol, address] : config.doors) {
    const bool is_redis = IsRedisDoor(protocol);
    if (asks_for_certificates || (is_redis && !config.redis_password.empty())) continue;
    std::string key = protocol == kRedisClusterDoor ? OptionOfDoor(protocol) : protocol + "_address";
    std::replace(key.begin(), key.end(), '-', '_');
    check(key, address,
          is_redis ? "can read and change all Redis data; see tls.ca or redis.password_file"
                   : "can read and change all data; see tls.ca");
  }
  if (asks_for_certificates && config.tls.status) return;
  check("status_address", config.status_address,
        config.requires_certificates
            ? "can read status, metrics and settings, and take CPU and heap profiles"
            : "can read status, metrics, settings, hot keys and region boundaries, and take CPU and heap profiles");
}

}  // namespace orrery::cli
