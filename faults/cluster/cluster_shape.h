#pragma once

#include <algorithm>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "client/kv_client.h"
#include "faults/capsule/fault_entry.h"
#include "faults/scenario/placement_shape.h"
#include "server/store_config.h"
#include "workloads/tikv/tikv_network.h"

namespace orrery::faults {

/// The slowest disk with which a founder that every step needs still lets the cluster be initialised in time. Its
/// start, the founding of the placement driver and the finalization are about a hundred fsyncs in a row.
inline constexpr uint32_t kNeededFounderFactorMax = 1500;

/// How a simulated cluster comes into being.
struct FoundingShape {
  /// While the cluster is founded, the disk of one founder is so many times slower; an invalid id: nobody's.
  StoreId slow_founder;
  uint32_t slow_founder_factor = 1;
  /// The stores have `--join` instead of a cluster file. Requires: a placement driver, and at most three founders.
  bool by_joining = false;
  /// The version of a cluster that is not finalized. Its old stores imitate any release that supports this version.
  /// With 0, the cluster has version 1 and its old stores all imitate release 0.1.0.
  uint32_t version = 0;
};

/// Shape of a simulated cluster.
struct ClusterShape {
  uint32_t stores = 3;   ///< Founding members.
  uint32_t spares = 0;   ///< Stores that are up and new, but no members.
  uint32_t clients = 0;  ///< Client processes besides the operator's.
  /// All clients of one workload run in the process of its first; the others idle. They share its session.
  bool clients_together = false;
  /// Every founder has a placement driver, which founds the regions and splits them early. Else there is one region.
  bool placement = false;
  /// Every store serves Redis' clients.
  bool redis = false;
  /// Stores have location labels: two to a zone, each on a host of its own.
  bool labels = false;
  /// The spares are the second shards of the founders' machines, in their order.
  bool shards = false;
  /// Some requests take longer than an impatient client waits at first, so the attempts of transactions grow.
  bool large_requests = false;
  /// Clients speak TiKV's protocol, to the doors that stores and the placement driver have for it.
  bool tikv_clients = false;
  PlacementShape driver = {};
  /// Once the cluster is initialised, no fsync of any store makes anything durable (sim/disk/sim_disk.h).
  bool lying_fsync = false;
  FoundingShape founding = {};
  StoreOptions options;
  /// Not 0: at each start, a store draws its own options from this seed (DrawOwnStoreOptions).
  uint32_t options_seed = 0;
  /// Not 0: fibers yield after so many units of work (SliceLimit).
  uint32_t slice_units = 0;
  /// Stores encrypt their disks, and get a new master key at each start.
  bool encrypted = false;
  /// The operator raises the cluster version right after founding, as `ctl init` does.
  bool finalized = false;
  /// At each start, a store may imitate an earlier release (StoreConfig::version_max), until the faults are healed.
  bool mixed_releases = false;
  /// Not 0: stores run with auth.required, and so many clients from the first on belong to the access workload. All
  /// others are root. Requires: `finalized`.
  uint32_t access_clients = 0;
  uint32_t first_access_client = 0;
  /// Not empty: the cluster serves a real program. Stores listen on and advertise these addresses, ask for no password,
  /// and split regions at the default size. Requires: an entry for every store, and neither `redis` nor `tikv_clients`.
  std::map<StoreId, Doors> public_addresses;
  /// False: a store that ends itself stays down, and keeps its disk.
  bool restarts_stores = true;
  /// If set, the operator and all clients use these options and the native protocol. Otherwise each draws its own.
  std::optional<ClientOptions> client_options;
  /// May be null. Adjusts a store's configuration each time it boots; it cannot replace the observers.
  std::function<void(StoreConfig&)> configure;

  /// Of each region, with a placement driver.
  uint32_t replicas() const { return std::min(driver.replicas, stores); }
  /// Stores admit no more requests than there are clients, who may keep each other waiting for as long as they like.
  bool crowded() const { return options.requests_max <= clients; }
};

/// Where in its world a cluster runs. A drill gives its clusters other sites than that of the world's first cluster.
struct ClusterSite {
  /// The site of a world's first cluster: its machines are numbered from 1, and the first ones are the founders.
  static ClusterSite Of(const ClusterShape& shape);

  ClusterId id{7};                ///< The id in the cluster file. A cluster that is founded by joining draws its own.
  std::vector<StoreId> machines;  ///< Each is named by the id that its store has, unless `has_issued_ids`.
  std::vector<StoreId> founders;
  std::set<StoreId> with_data = {};  ///< The machines whose disks hold a directory of this cluster already.
  /// Stores that join keep the ids that the cluster gives them, and have `--rejoin`.
  bool has_issued_ids = false;
  NodeId operator_node = kOperatorNode;
};

// In these functions, `machine` is one of ClusterSite::machines.

/// The address that it advertises.
std::string AddressOf(StoreId machine);
/// Numbered from 1. The shards of one host have the same number.
uint64_t HostOf(const ClusterShape& shape, StoreId machine);
/// Empty unless the shape has labels, zones or shards.
std::map<std::string, std::string> LabelsOf(const ClusterShape& shape, StoreId machine);
/// Where it serves Redis' clients and TiKV's, if it does.
std::string RedisAddressOf(StoreId machine);
TikvAddresses TikvAddressesOf(StoreId machine);
inline constexpr char kSimulatedRedisPassword[] = "simulated";
/// What its cluster file and its command line say at its boot with this number.
StoreConfig ConfigOf(const ClusterShape& shape, const ClusterSite& site, StoreId machine, uint64_t boot,
                     Probes& probes);

}  // namespace orrery::faults
