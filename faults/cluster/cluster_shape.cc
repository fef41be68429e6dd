#include "faults/cluster/cluster_shape.h"

#include <fmt/core.h>

#include "api/pd/labels.h"
#include "faults/cluster/sim_ports.h"
#include "faults/scenario/knobs.h"
#include "runtime/base/probe.h"
#include "server/redis/cluster/door_name.h"
#include "workloads/access/tenants.h"
#include "workloads/redis/operations/redelivery_operations.h"

namespace orrery::faults {
namespace {

/// As small as it may be, so that regions split all the time.
constexpr uint64_t kSplitBytes = uint64_t{64} << 10;

/// The name that the world gives the machine's node.
std::string HostNameOf(StoreId machine) {
  return "node" + ToString(machine);
}

}  // namespace

ClusterSite ClusterSite::Of(const ClusterShape& shape) {
  ClusterSite site;
  for (uint64_t id = 1; id <= shape.stores + shape.spares; ++id) site.machines.emplace_back(id);
  site.founders.assign(site.machines.begin(), site.machines.begin() + shape.stores);
  return site;
}

std::string AddressOf(StoreId machine) {
  return "store" + ToString(machine) + ":1";
}

std::string RedisAddressOf(StoreId machine) {
  return HostNameOf(machine) + ":6379";
}

TikvAddresses TikvAddressesOf(StoreId machine) {
  const std::string host = HostNameOf(machine);
  return {.store = host + kStorePort,
          .placement = host + kPdV2Port,
          .placement_v1 = host + kPdTxnPort,
          .placement_v1_raw = host + kPdRawPort};
}

uint64_t HostOf(const ClusterShape& shape, StoreId machine) {
  return shape.shards ? (machine.value() - 1) % shape.stores + 1 : machine.value();
}

std::map<std::string, std::string> LabelsOf(const ClusterShape& shape, StoreId machine) {
  std::map<std::string, std::string> labels;
  if (shape.labels) labels["zone"] = fmt::format("zone{}", (HostOf(shape, machine) + 1) / 2);
  const std::vector<std::string>& zones = shape.driver.zones;
  if (!zones.empty()) labels["zone"] = zones[(HostOf(shape, machine) - 1) % zones.size()];
  if (shape.labels || shape.shards) labels["host"] = fmt::format("host{}", HostOf(shape, machine));
  if (shape.shards) labels[kShardLabel] = std::to_string((machine.value() - 1) / shape.stores);
  return labels;
}

StoreConfig ConfigOf(const ClusterShape& shape, const ClusterSite& site, StoreId machine, uint64_t boot,
                     Probes& probes) {
  StoreConfig config;
  config.cluster = site.id;
  config.store = machine;
  config.address = AddressOf(machine);
  config.declared.is_encrypted = shape.encrypted;
  config.declared.origin.kind = StoreOrigin::Kind::kListed;
  config.options = shape.options;
  if (shape.options_seed != 0) {
    const Random own = Random(shape.options_seed).Split(machine.value()).Split(boot);
    config.options = DrawOwnStoreOptions(own, shape.options);
    ORRERY_PROBE(probes, "faults.store.own_options");
  }
  config.placement.versions_kept = shape.driver.versions_kept;
  config.placement.silent_after = shape.driver.silent_after;
  config.placement.down_after = shape.driver.down_after;
  config.placement.labels = LabelsOf(shape, machine);
  if (shape.labels && shape.driver.zones.empty() && shape.options_seed % 3 == 1) {
    ORRERY_PROBE(probes, "faults.store.leader_zones");
    config.placement.leader_zones = {"zone2"};
  }
  if (shape.placement) config.placement.members = site.founders;
  config.placement.replicas = shape.replicas();
  if (shape.redis) config.doors[kRedisDoor] = RedisAddressOf(machine);
  if (shape.public_addresses.empty()) {
    config.placement.split_bytes = kSplitBytes;
    config.redis_password = kSimulatedRedisPassword;
    config.redis_redeliver_prefixes = {std::string(RedeliveryOperations::kRedeliveredPrefix)};
    if (shape.redis) config.doors[kRedisClusterDoor] = HostNameOf(machine) + ":7379";
    config.redis_spread_slots = shape.options_seed % 2 == 1;
  } else {
    config.doors = shape.public_addresses.at(machine);
  }
  config.auth = {.required = shape.access_clients > 0, .derive_key = SimulatedPasswordKey};
  if (config.auth.required) config.status_address = HostNameOf(machine) + kSimulatedStatusPort;
  if (shape.tikv_clients) {
    const TikvAddresses doors = TikvAddressesOf(machine);
    config.doors[kTikvDoor] = doors.store;
    if (machine.value() <= shape.stores) {
      config.doors[kPdV2Door] = doors.placement;
      config.doors[kPdDoor] = doors.placement_v1;
      config.doors[kPdRawDoor] = doors.placement_v1_raw;
    }
  }
  return config;
}

}  // namespace orrery::faults
