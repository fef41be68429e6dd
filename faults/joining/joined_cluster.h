#pragma once

#include <array>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "faults/cluster/sim_cluster.h"

namespace orrery {
class Store;
}

namespace orrery::faults {

/// A SimCluster whose machines run `orrery store --join --rejoin` under a supervisor and keep the ids that they are
/// given. Lets a script exchange their disks and run commands, and checks the invariants of joining
/// (docs/internals/simulated-workloads.md). Between events only.
class JoinedCluster {
 public:
  static constexpr size_t kCount = 5;
  /// So many commands can run at once, each in a slot.
  static constexpr size_t kSlots = 3;
  using Disk = std::optional<Machines::DiskCopy>;
  using Command = std::function<Status(Runtime&, joining::Dialer&)>;

  /// All machines are off, with empty disks. They have the options and the encryption of `shape`. `earlier` is as for
  /// SimCluster. `world` outlives it, and it outlives the world's processes.
  JoinedCluster(sim::World& world, const ClusterShape& shape, Random random, SimCluster* earlier = nullptr);

  SimCluster& cluster() { return cluster_; }
  /// Its name in the SimCluster, which is no store's id.
  static StoreId NameOf(size_t machine);
  static NodeId NodeOf(size_t machine) { return NodeIdOf(NameOf(machine)); }
  /// The address that it advertises at first.
  static std::string AddressOf(size_t machine);
  /// The address that it advertises from its next start on.
  const std::string& AdvertisedBy(size_t machine) { return cluster_.machines().AdvertisedBy(NameOf(machine)); }
  /// Of the first `count` machines.
  static std::vector<std::string> Addresses(size_t count);

  /// From now on the supervisor starts it again whenever it crashes.
  void SwitchOn(size_t machine);
  void SwitchOff(size_t machine, sim::CrashKind kind);
  /// Returns the disk that it had. Nullopt stands for an empty one. Requires: it is off.
  Disk ExchangeDisk(size_t machine, const Disk& disk);
  sim::SimDisk& DiskOf(size_t machine) { return world_.DiskOf(NodeOf(machine)); }
  /// While it looks for its cluster, it loses power within the k-th change of its disk from now.
  void LosePowerAtMutation(size_t machine, uint64_t k);

  bool IsOn(size_t machine) const { return is_on_[machine]; }
  /// Whether it has exited for good, because the cluster refuses its directory.
  bool IsRefused(size_t machine) { return cluster_.machines().IsRefused(NameOf(machine)); }
  /// Whether its store runs, and the placement driver has accepted it.
  bool IsRegistered(size_t machine);
  /// Whether its store runs, and has a replica of the placement driver.
  bool HoldsDriver(size_t machine);
  /// Whether its store runs, and leads a region or the placement driver.
  bool Leads(size_t machine);
  /// Whether its store runs, and has concluded that other stores cannot connect to it.
  bool CountsAsUnreachable(size_t machine);
  /// Says whether the script has given the machine a wrong address. Any other must never count as unreachable.
  void SetMisaddressed(size_t machine, bool is_wrong) { is_misaddressed_[machine] = is_wrong; }
  /// The store that it has started on its present disk; invalid if none.
  StoreId StoreOn(size_t machine) { return cluster_.machines().JoinedAs(NameOf(machine)); }
  /// Where the machine answers health checks.
  std::string StatusAddressOf(size_t machine) const;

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
  const std::map<RegionId, Region>& regions() const { return cluster_.oracle().region_laws().regions(); }

  /// The first one counts.
  void Fail(Failure failure);
  const std::optional<Failure>& failure() const { return failure_; }

 private:
  using Life = std::pair<StoreId, Incarnation>;

  const Store* RunningStore(size_t machine);
  std::set<Life> RunningLives();
  /// The data regions, and the placement driver's group if it has a leader.
  std::vector<Region> Groups();

  void Supervise(size_t machine);
  void CheckPlace(StoreId machine, const joining::Place& place);
  void CheckReplacement(StoreLife life);
  void CheckFounders();
  void CheckAddresses();

  sim::World& world_;
  Random random_;
  SimCluster cluster_;
  std::array<bool, kCount> is_on_{};
  std::array<bool, kCount> is_misaddressed_{};
  std::array<std::optional<Duration>, kCount> restart_at_;  ///< Of a machine that the supervisor has found down.
  std::array<std::optional<Status>, kSlots> results_;
  ClusterId initialised_;  ///< Invalid until a founder has a replica.
  std::map<PeerId, StoreLife> founders_;
  std::map<StoreId, std::pair<ClusterId, StoreId>> owners_;  ///< The first cluster and machine to have that id.
  std::map<StoreId, Incarnation> latest_lives_;
  std::map<StoreId, std::vector<Incarnation>> lives_;  ///< In the order in which they first started.
  std::set<StoreId> returned_;                         ///< Last started on a directory that is not their newest.
  std::set<Life> replaced_;
  std::optional<Failure> failure_;
};

}  // namespace orrery::faults
