#pragma once

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "faults/cluster/sim_cluster.h"
#include "faults/run/failure.h"
#include "faults/state/state_checker.h"
#include "server/join/dialer.h"
#include "server/join/directory.h"
#include "sim/disk/sim_disk.h"

namespace orrery {
class Store;
}

namespace orrery::faults {

/// Simulates machines that each run `orrery store --join --rejoin` under a supervisor, and checks the invariants of
/// joining (docs/internals/simulated-workloads.md).
///
/// The simulated network routes by node id, and a machine learns its store's id only by joining. So a machine looks for
/// its cluster on a client node of its own, and its disk is then moved to the node of the resulting id. Between events
/// only.
class Machines {
 public:
  static constexpr size_t kCount = 5;
  /// So many commands can run at once, each in a slot.
  static constexpr size_t kSlots = 3;
  using Disk = std::unique_ptr<sim::SimDisk>;
  using Command = std::function<Status(Runtime&, joining::Dialer&)>;

  /// All machines are off, with empty disks. It uses the nodes of stores that `world` has, which must be down and not
  /// encrypt. `world` outlives it, and it outlives the world's processes.
  Machines(sim::World& world, const ClusterShape& shape, Random random);

  static std::string AddressOf(size_t machine);
  /// Of the first `count` machines.
  static std::vector<std::string> Addresses(size_t count);

  /// From now on the supervisor starts it again whenever it crashes.
  void SwitchOn(size_t machine);
  void SwitchOff(size_t machine, sim::CrashKind kind);
  /// Returns the disk that it had. Null stands for an empty one. Requires: it is off.
  Disk ExchangeDisk(size_t machine, Disk disk);
  /// Requires: it is off.
  sim::SimDisk& DiskOf(size_t machine) { return *machines_[machine].disk; }
  /// While it looks for its cluster, it loses power within the k-th change of its disk from now.
  void LosePowerAtMutation(size_t machine, uint64_t k);

  bool IsOn(size_t machine) const { return machines_[machine].phase != Phase::kOff; }
  /// Whether it has exited for good, because the cluster refuses its directory.
  bool IsRefused(size_t machine) const { return machines_[machine].phase == Phase::kRefused; }
  /// Whether its store runs, and the placement driver has accepted it.
  bool IsRegistered(size_t machine);
  /// Whether its store runs, and has a replica of the placement driver.
  bool HoldsDriver(size_t machine);
  /// The store that it has started on its present disk; invalid if none.
  StoreId StoreOn(size_t machine) const;
  /// Where that store answers health checks. Requires: StoreOn(machine) is valid.
  std::string StatusAddressOf(size_t machine) const;
  /// The nodes on which it has run.
  sim::NodeSet NodesOf(size_t machine) const;

  /// Runs `command` in a new process. One that still runs in `slot` is killed.
  void Start(size_t slot, Command command);
  void Interrupt(size_t slot);
  /// Nullopt until the command has ended by itself.
  const std::optional<Status>& ResultOf(size_t slot) const { return results_[slot]; }
  static NodeId NodeOfSlot(size_t slot);

  /// Runs the world for `span`, or until `until` holds, which is asked every few milliseconds. Returns whether it
  /// holds. Returns false at once after a failure.
  bool Run(Duration span, const std::function<bool()>& until = nullptr);
  /// To be called before `machine` is stopped because /caught-up has allowed it.
  void CheckMayStop(size_t machine);
  /// Empty if every machine that is on has registered, and every group has three voters, all of them running.
  std::string Unsettled();
  const std::map<RegionId, Region>& regions() const { return oracle_.region_laws().regions(); }

  /// The first one counts.
  void Fail(Failure failure);
  const std::optional<Failure>& failure() const { return failure_; }

  /// For the dialer of the process `caller`. Does not suspend.
  Result<joining::Greeting> GreetingAt(const std::string& address, NodeId caller) const;

 private:
  enum class Phase : uint8_t { kOff, kBeforeSearch, kSearching, kBeforeStore, kStore, kRefused };
  struct Machine {
    Phase phase = Phase::kOff;
    Duration due{};  ///< When the next process starts.
    Disk disk;       ///< Out of date while a process runs.
    bool is_blank = false;
    bool has_crash_pending = false;
    Status refusal;
    std::optional<joining::Place> place;
    std::set<StoreId> stores;  ///< That it has ever been.
  };
  using Life = std::pair<StoreId, Incarnation>;

  /// Invalid unless it has a process, which may just have ended.
  NodeId ProcessOf(size_t machine) const;
  const Store* RunningStore(size_t machine);
  std::set<Life> RunningLives();
  /// The data regions, and the placement driver's group if it has a leader.
  std::vector<Region> Groups();

  void Supervise(size_t machine);
  void OnEnded(size_t machine, NodeId node);
  void StartSearch(size_t machine);
  void StartStore(size_t machine);
  void CheckPlace(size_t machine);
  void CheckReplacement(StoreLife life);
  void CheckFounders();

  sim::World& world_;
  const ClusterShape shape_;
  Random random_;
  ClusterOracle oracle_;
  StateChecker state_checker_{world_, oracle_};
  bool is_due_ = false;  ///< The supervisor's next look.
  std::vector<Machine> machines_;
  std::vector<std::optional<Status>> results_;
  std::map<NodeId, Status> exits_;  ///< That the supervisor has yet to see.
  ClusterId initialised_;           ///< Invalid until a founder has a replica.
  std::map<PeerId, StoreLife> founders_;
  std::map<StoreId, std::pair<ClusterId, size_t>> owners_;  ///< The first cluster and machine to have that id.
  std::map<StoreId, Incarnation> latest_lives_;
  std::map<StoreId, std::vector<Incarnation>> lives_;  ///< In the order in which they first started.
  std::set<StoreId> returned_;                         ///< Last started on a directory that is not their newest.
  std::set<Life> replaced_;
  std::optional<Failure> failure_;
};

}  // namespace orrery::faults
