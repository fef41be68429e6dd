#pragma once

#include <optional>
#include <string>
#include <vector>

#include "server/store/known_cluster.h"
#include "storage/engine_options.h"
#include "storage/store_ident.h"

namespace orrery {
class Disk;
}

/// The reads and writes of a data directory that joining a cluster needs. All functions block, and return the errors of
/// Disk.
namespace orrery::joining {

/// A store's cluster membership: the ids and addresses that a cluster file would otherwise give.
struct Place {
  ClusterId cluster;
  StoreId store;
  KnownCluster known;

  bool IsProvisional() const { return known.IsProvisional(store); }
  void SetAddress(StoreId of, const std::string& address);
};

/// Nullopt if the directory is blank. A file CLUSTER that is missing or damaged counts as empty. kCorruption: there is
/// data without an identity. kWrongTarget: the directory is not that of a store that may start.
Result<std::optional<Place>> ReadPlace(Disk& disk, const EngineOptions& engine);

/// Makes a blank directory that of a store, with its identity as the last step. `founders` is empty unless `ctl init`
/// has adopted it.
Status SettleBlank(Disk& disk, const Place& place, const std::vector<StoreAddress>& founders, Incarnation incarnation);

/// Moves the directory's data into a quarantine folder, and gives it a new identity. If this is interrupted, the
/// store's next start completes the quarantine, under the old id or the new one. Requires: the engine is closed.
Status SettleAnew(Disk& disk, const EngineOptions& engine, const Place& place, Incarnation incarnation);

}  // namespace orrery::joining
