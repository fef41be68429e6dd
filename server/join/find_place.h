#pragma once

#include <string>
#include <vector>

#include "api/pd/shared_settings.h"
#include "server/join/directory.h"
#include "server/store/addresses/dialer.h"
#include "server/store_config.h"

namespace orrery {
class RpcTransport;
}

namespace orrery::joining {

/// The command-line options of a store that has no cluster file.
struct JoinOptions {
  std::vector<std::string> join;    ///< Distinct, and each "host:port". This process may be among them.
  std::string address;              ///< The one that it advertises.
  std::string status_address = {};  ///< Where it answers health checks meanwhile; empty: nowhere.
  /// Valid: a blank directory becomes this store, whether or not the cluster can do without that store's data.
  StoreId insisted = {};
  bool rejoins = false;     ///< A store that was removed sets its data aside and gets a new id.
  bool needs_root = false;  ///< Only a caller with the certificate of the user root may adopt it.
  /// Not ok: the store has just exited with this kConflict or kAlreadyExists.
  Status refusal = {};
  StoreOptions store = {};
  SettingMap settings = {};  ///< The store's own. A directory gets no id unless they meet the cluster's requirements.
  /// For simulations, which name their stores in advance. If it is valid, it takes the place of a newly issued id.
  StoreId planned_id = {};
  std::string host = {};                   ///< The value of its label `host`; empty if it has none.
  uint32_t version_max = kClusterVersion;  ///< As StoreConfig::version_max.
};

/// Finds the cluster and the id of the store in the runtime's data directory, and leaves the directory so that
/// CreateNode opens it with StartMode::kExisting. In the result, the addresses are the newest that are known.
///
/// A blank directory waits, for ever if need be, until its cluster answers or `ctl init` adopts it through `transport`,
/// which is that of the runtime's network. It never founds a cluster. The log and the health checks say what it awaits.
/// The process must be reachable as a blank one only if the directory is blank.
///
/// Errors are final. kWrongTarget: the directory or --join is of another cluster, or a requirement is not met.
/// kConflict and kAlreadyExists: the cluster refuses this directory. kInvalidArgument, and the errors of the disk and
/// of listening. Suspends.
Result<Place> FindPlace(Runtime& runtime, Dialer& dialer, RpcTransport& transport, const JoinOptions& options);

}  // namespace orrery::joining
