#pragma once

#include <string>

#include "api/pd/leader_rank.h"
#include "runtime/fiber/mutex.h"
#include "runtime/fiber/task.h"
#include "server/store/addresses/address_verdicts.h"
#include "server/store/loop_load.h"
#include "server/store/slow_verdict.h"
#include "server/store_config.h"

namespace orrery {

class DiskWatch;
class LinkTable;
class RpcServer;
class SpaceWatch;
class StoreDirectory;
struct Runtime;

inline constexpr char kMaintenanceFile[] = "MAINTENANCE";

/// Returns true if the store's directory holds kMaintenanceFile, which marks maintenance mode, or an error of the disk.
/// Suspends.
Result<bool> IsInMaintenance(Runtime& runtime);

/// Computes the store's leader rank (api/pd/leader_rank.h), and answers ClusterMethod::kMaintenance. Owned by the node.
/// No public function suspends.
class StoreFitness {
 public:
  /// The dependencies, which must outlive this object.
  struct Parts {
    Runtime& runtime;
    const StoreConfig& config;
    const LinkTable& links;
    const DiskWatch& disk;
    const SpaceWatch& space;
    const StoreDirectory& directory;
    bool in_maintenance = false;  ///< True if the store starts in maintenance mode.
  };

  explicit StoreFitness(const Parts& parts);

  void RegisterAt(RpcServer& server);

  uint32_t rank() const;
  /// Returns the leader rank without regard to a stalled or full disk, which may be brief and matters only to Raft
  /// leaders.
  uint32_t lasting_rank() const;
  bool in_maintenance() const { return in_maintenance_; }
  /// Makes Describe say for some seconds that the store waits to stop. It changes no rank.
  void AnnounceStop();
  clusterpb::Fitness Describe() const;

  const LoopLoad& loop_load() const { return loop_load_; }
  const AddressVerdicts& addresses() const { return addresses_; }
  AddressVerdicts& addresses() { return addresses_; }
  /// Says why the store's address keeps it from counting as caught up; empty if it does not. If no store is better off,
  /// being unreachable does not count, so that a failure of all names does not take every store out of service.
  std::string AddressProblem() const;

 private:
  void Update(Duration passed);
  Status SetMaintenance(ByteView request);

  const Parts parts_;
  bool in_maintenance_;
  Instant stop_announced_until_ = Instant::Min();
  SlowVerdict slow_;
  LoopLoad loop_load_;
  AddressVerdicts addresses_;
  Mutex switching_;
  Task loop_;
};

}  // namespace orrery
