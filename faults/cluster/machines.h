#pragma once

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "faults/cluster/cluster_shape.h"
#include "faults/cluster/stray_settings.h"
#include "runtime/encryption/master_keys.h"
#include "server/join/directory.h"
#include "server/node/start_sequence.h"
#include "server/store/addresses/dialer.h"
#include "sim/world.h"

namespace orrery::faults {

/// The machines of a simulated cluster, with their disks. Each runs `orrery store` by production's StartSequence, whose
/// steps are successive boots of the machine's node. Only this class starts stores.
///
/// A machine is named as in ClusterSite::machines. While it looks for its cluster, its process has an id of its own on
/// the network, so that nobody takes it for the store. Between events only, unless a function says otherwise.
class Machines {
 public:
  struct Listeners {
    /// The machine has found its place, and its store is about to start.
    std::function<void(StoreId machine, const joining::Place&)> on_place;
    /// A store is starting with `config`, to which observers may be added. Called from within its first turn.
    std::function<void(Runtime&, StoreConfig& config)> on_start;
    /// A store has exited, or the search for a place has failed. The listener boots the machine again, if anybody does.
    /// Unless `next_step_after` is nullopt, the sequence has another step, which is due after so long.
    std::function<void(StoreId machine, const sim::NodeExit&, std::optional<Duration> next_step_after)> on_exit;
  };
  /// The content of a disk, with the master keys that open it.
  struct DiskCopy {
    std::unique_ptr<sim::SimDisk> content;
    encryption::Options keys;
  };

  /// Adds the machines of `site`, boots none, and takes over World::OnExit. The references outlive it, and it outlives
  /// the world's processes.
  Machines(sim::World& world, const ClusterShape& shape, const ClusterSite& site, Listeners listeners);

  /// Adds a machine, and gives it a node unless the world has one. That is left alone until EnsureUp.
  void Add(StoreId machine, bool has_data);
  /// Boots it if it is down and is not held down.
  void EnsureUp(StoreId machine);
  /// May be called from within a turn.
  void BootLater(StoreId machine, Duration after);
  /// While a machine is held down, it is not booted.
  void HoldDown(StoreId machine, bool held) { machines_.at(machine).is_held_down = held; }
  bool IsHeldDown(StoreId machine) const { return machines_.at(machine).is_held_down; }
  /// From now on it is never booted.
  void SwitchOffForGood(StoreId machine) { machines_.at(machine).is_gone = true; }
  /// Holds all machines down, and drops the listeners. Their nodes may then be given to another cluster.
  /// A machine that is released and booted again starts from a cluster file, and nobody observes it.
  void Retire();

  /// The disk is empty from now on. Requires: the machine is down.
  void WipeDisk(StoreId machine);
  uint64_t WipesOf(StoreId machine) const { return machines_.at(machine).wipes; }
  /// Whether a store with a cluster file would be started with StartMode::kNew.
  bool StartsAsNew(StoreId machine) const { return machines_.at(machine).starts_as_new; }
  /// Until its disk is wiped again, it starts without StartMode::kNew. May be called from within a turn.
  void StartAsExisting(StoreId machine) { machines_.at(machine).starts_as_new = false; }
  DiskCopy CopyDisk(StoreId machine) const;
  /// Requires: the machine is down.
  void PutBack(StoreId machine, const DiskCopy& copy);
  /// Nullopt if the disk has no identity, or a damaged one. May be called from within a turn.
  std::optional<StoreIdent> IdentOn(StoreId machine) const;

  /// From its next start on, the machine advertises `address`, whose host needs a record in the world.
  void Advertise(StoreId machine, std::string address) { machines_.at(machine).address = std::move(address); }
  /// The address that it advertises from its next start on.
  const std::string& AdvertisedBy(StoreId machine) const { return machines_.at(machine).address; }
  /// Replaces --join for all later starts. By default it has the first addresses of the first machines.
  void SetJoin(std::vector<std::string> join) { join_ = std::move(join); }
  const sim::World& world() const { return world_; }

  /// While this is on, a store may imitate an earlier release at each start.
  void AllowOldReleases(bool allowed) { allows_old_releases_ = allowed; }
  bool RanOldRelease(StoreId machine) const { return machines_.at(machine).version_max < kClusterVersion; }

  StraySettings& stray_settings() { return stray_settings_; }

  /// Invalid until the first machine of a cluster that is founded by joining has its place.
  ClusterId cluster() const { return cluster_; }
  /// The store that the machine has last found on its present disk by joining; invalid if there is none.
  StoreId JoinedAs(StoreId machine) const;
  /// Whether the process that runs on it is looking for its place.
  bool IsSearching(StoreId machine) const;
  /// Whether its last process has ended because the cluster refuses its directory.
  bool IsRefused(StoreId machine) const { return machines_.at(machine).is_refused; }
  /// What the process `caller` learns by connecting to `address`, whose host has no record in the world. May be called
  /// from within a turn.
  Result<joining::Greeting> GreetingAt(const std::string& address, NodeId caller) const;

 private:
  struct Machine {
    std::string address;
    bool is_claimed = false;  ///< Its node has the factory of this cluster.
    bool is_held_down = false;
    bool is_gone = false;
    bool starts_as_new = true;
    bool is_blank = false;  ///< As its search found the disk, until that has a place.
    bool is_refused = false;
    uint32_t version_max = kClusterVersion;
    uint64_t wipes = 0;
    uint64_t boots_asked = 0;
    std::optional<StartSequence> sequence;
    StartSequence::Step step = StartSequence::Step::kEnd;
    uint64_t step_boot = 0;  ///< The boot that carries out `step`.
    uint64_t next_boot = 0;  ///< Only this boot continues the sequence. Any other is a new run of the program.
    std::optional<joining::Place> place;
  };

  std::unique_ptr<Node> StartProcess(StoreId machine, Runtime& runtime);
  uint32_t DrawRelease(Runtime& runtime) const;
  std::unique_ptr<Node> StartSearch(StoreId machine, const StoreConfig& config, Runtime& runtime);
  std::unique_ptr<Node> StartStore(StoreId machine, StoreConfig config, Runtime& runtime);
  void OnExit(const sim::NodeExit& exit);

  sim::World& world_;
  const ClusterShape& shape_;
  const ClusterSite& site_;
  Listeners listeners_;
  ClusterId cluster_;
  bool joins_;
  std::vector<std::string> join_;
  bool allows_old_releases_ = false;
  StraySettings stray_settings_{shape_};
  std::map<StoreId, Machine> machines_;
};

}  // namespace orrery::faults
