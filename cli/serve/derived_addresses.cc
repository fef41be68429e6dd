#include "cli/serve/derived_addresses.h"

#include <boost/asio/io_context.hpp>
#include <set>
#include <sstream>

#include "cli/common/input_file.h"
#include "runtime/real/address.h"
#include "runtime/real/real_disk.h"
#include "server/redis/cluster/door_name.h"
#include "server/store/addresses/reachable.h"
#include "storage/store_ident.h"

namespace orrery::cli {
namespace {

/// One line: the store's address, a space, its TiKV address.
constexpr char kTikvAddressFile[] = "TIKV_ADDRESS";
constexpr int kFirstUserPort = 1024;
constexpr int kUserPorts = 65536 - kFirstUserPort;
/// Wide, so that stores on neighbouring ports do not try the same candidates.
constexpr int kDerivedPortStep = 100;
constexpr int kDerivedPortTries = 50;

const ClusterStore* FirstTikvStore(const ClusterConfig& cluster) {
  for (const ClusterStore& store : cluster.stores) {
    if (store.doors.contains(kTikvDoor)) return &store;
  }
  return nullptr;
}

/// Requires: `address` was validated.
int PortOfAddress(const std::string& address) {
  return std::stoi(address.substr(address.rfind(':') + 1));
}

std::string HostOfAddress(const std::string& address) {
  return address.substr(0, address.rfind(':'));
}

/// Ports on the store's host that the configuration assigns, whether or not their process runs now.
std::set<int> AssignedPorts(const ClusterConfig& cluster, const StoreConfig& config) {
  std::set<int> ports;
  const auto add = [&](const auto& store) {
    if (HostOfAddress(store.address) != HostOfAddress(config.address)) return;
    ports.insert(PortOfAddress(store.address));
    if (!store.status_address.empty()) ports.insert(PortOfAddress(store.status_address));
    for (const auto& [protocol, address] : store.doors) ports.insert(PortOfAddress(address));
  };
  add(config);
  for (const ClusterStore& store : cluster.stores) add(store);
  return ports;
}

/// `models` is the address at which `model` offers `service`.
Result<std::string> ChooseAddress(const ClusterConfig& cluster, const StoreConfig& config, const ClusterStore& model,
                                  const std::string& service, const std::string& models) {
  // A port that the listed stores keep to their own machines, or open on all interfaces, is the same here.
  const bool is_loopback =
      models.starts_with("127.") || models.starts_with("localhost:") || models.starts_with("[::1]:");
  const bool keeps_host = service != kTikvDoor && HostOfAddress(models) != HostOfAddress(model.address) &&
                          (is_loopback || !IsReachable(models));
  const std::string host = HostOfAddress(keeps_host ? models : config.address);
  const int first = PortOfAddress(config.address) + PortOfAddress(models) - PortOfAddress(model.address);
  const std::set<int> assigned = AssignedPorts(cluster, config);
  boost::asio::io_context io;
  for (int i = 0; i < kDerivedPortTries; ++i) {
    const int port = kFirstUserPort + (first + i * kDerivedPortStep - kFirstUserPort + 2 * kUserPorts) % kUserPorts;
    std::string address = host + ":" + std::to_string(port);
    // Other errors concern the host, and are reported when the store listens at its own address.
    if (!assigned.contains(port) && BindAndListen(io, address).code() != StatusCode::kAlreadyExists) return address;
  }
  return Status(StatusCode::kAlreadyExists, "found no free port: specify " + OptionOfDoor(service));
}

/// Empty if there is none.
std::string RememberedTikvAddress(const StoreConfig& config, const std::string& directory) {
  std::istringstream line(ReadInputFile(directory + "/" + kTikvAddressFile).value_or(""));
  std::string own;
  std::string tikv;
  line >> own >> tikv;
  return own == config.address && ParseAddress(tikv).ok() ? tikv : "";
}

}  // namespace

void ApplyDoorFlags(const ClusterConfig& cluster, const StoreArguments& arguments, Doors& doors) {
  for (const auto& [protocol, address] : arguments.client_addresses) {
    if (!address.empty()) doors[protocol] = address;
    if (address == kNoAddress) doors.erase(protocol);
  }
  CompleteRedisClusterDoor(cluster, doors);
}

void CompleteRedisClusterDoor(const ClusterConfig& cluster, Doors& doors) {
  if (!doors.contains(kRedisDoor)) {
    doors.erase(kRedisClusterDoor);
  } else if (!cluster.redis_cluster_address.empty()) {
    doors.try_emplace(kRedisClusterDoor, RedisClusterAddressOf(cluster.redis_cluster_address, doors.at(kRedisDoor)));
  }
}

bool LacksTikvAddress(const ClusterConfig& cluster, const StoreConfig& config) {
  if (!config.stores_data || cluster.placement.members.empty() || FirstTikvStore(cluster) == nullptr) return false;
  const ClusterStore* listed = cluster.Find(config.store);
  return listed == nullptr || !listed->doors.contains(kTikvDoor);
}

Result<std::string> ChooseTikvAddress(const ClusterConfig& cluster, const StoreConfig& config,
                                      const std::string& directory) {
  if (std::string remembered = RememberedTikvAddress(config, directory); !remembered.empty()) return remembered;
  const ClusterStore* model = FirstTikvStore(cluster);
  ORRERY_ASSERT(model != nullptr);
  return ChooseAddress(cluster, config, *model, kTikvDoor, model->doors.at(kTikvDoor));
}

Status DeriveOtherAddresses(const ClusterConfig& cluster, const std::set<std::string>& closed, StoreConfig& config) {
  for (const ClusterStore& model : cluster.stores) {
    if (model.shard != 0) continue;
    if (config.status_address.empty() && !model.status_address.empty() && !closed.contains(kStatusService)) {
      ORRERY_ASSIGN_OR_RETURN(config.status_address,
                              ChooseAddress(cluster, config, model, kStatusService, model.status_address));
    }
    for (const auto& [door, address] : model.doors) {
      if (door == kTikvDoor || config.doors.contains(door) || closed.contains(door)) continue;
      ORRERY_ASSIGN_OR_RETURN(std::string chosen, ChooseAddress(cluster, config, model, door, address));
      config.doors[door] = std::move(chosen);
    }
  }
  return Status::Ok();
}

Status RememberTikvAddress(const StoreConfig& config, const std::string& directory) {
  const std::string& address = config.doors.at(kTikvDoor);
  if (address == RememberedTikvAddress(config, directory)) return Status::Ok();
  const std::atomic<bool> ended = false;
  RealDisk disk(directory, &ended);
  ORRERY_ASSIGN_OR_RETURN(const bool has_store, disk.Exists(kStoreIdentFile));
  if (!has_store && config.start != StartMode::kNew) return Status::Ok();
  return disk.WriteFileDurably(kTikvAddressFile, config.address + " " + address + "\n");
}

}  // namespace orrery::cli
