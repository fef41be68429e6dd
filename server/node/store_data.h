#pragma once

#include <array>
#include <optional>
#include <set>
#include <span>

#include "pd/service/etcd_leader.h"
#include "pd/service/majority_clock.h"
#include "raft/kv/known_time.h"
#include "raft/kv/raw_store.h"
#include "raft/region/store/store.h"
#include "runtime/fiber/task_group.h"
#include "server/store/access/access_control.h"
#include "server/store/admission.h"
#include "server/store/driver_placement.h"
#include "server/store/links/link_network.h"
#include "server/store/settings/settings_keeper.h"
#include "server/store/traffic/traffic.h"
#include "server/store_config.h"
#include "txn/leaders.h"

namespace orrery {

class GuardedDisk;
class StoreDirectory;

/// The first of a store's three layers: its Raft groups, the state that their leaders keep, and the policies that it
/// has on disk. It answers no request. Owned by the node; outlives StoreServices.
class StoreData {
 public:
  /// The dependencies. The references must outlive this object.
  struct Parts {
    Runtime& runtime;
    StoreConfig& config;        ///< The settings of the cluster's scope change in it.
    StoreDirectory& directory;  ///< Must be open.
    GuardedDisk& disk;          ///< The runtime's.
    KnownTime& time;
    LinkNetwork& links;
    std::optional<DriverHint> driver_hint;  ///< nullopt: the cluster has no placement driver.
  };

  /// The callbacks from running Raft groups to the layer above, StoreServices.
  class Listener {
   public:
    /// As MajorityClock::Read. Suspends.
    virtual std::optional<ClockReading> ReadClocks(const std::set<StoreId>& voters, bool waits_for_all) = 0;
    /// As SpaceWatch::HasRoom. Does not suspend.
    virtual bool HasRoom(const Peer& peer, ReplicaInput input) = 0;
    /// Does not suspend.
    virtual void OnReplicaRemoved(const Region& region) = 0;
    /// As StoreParts::on_hashed. Does not suspend.
    virtual void OnHashed(const Peer& peer, LogIndex index) = 0;

   protected:
    ~Listener() = default;
  };

  /// Does not suspend.
  explicit StoreData(Parts parts);
  StoreData(const StoreData&) = delete;
  StoreData& operator=(const StoreData&) = delete;

  /// Reads the replicas, the key limits, the cluster's settings and the access policy. Errors of Store::Load and
  /// StaticPlacement::CheckNotStatic. Called once. Suspends.
  Status Load();
  /// Starts Raft. `listener` must live for as long as the node's fibers run. Requires: Load has succeeded.
  /// Does not suspend.
  void Start(Listener& listener);

  /// The other processes that share a Raft group with this one, or may come to.
  std::set<StoreId> KnownPeers() const;

  Runtime& runtime() { return parts_.runtime; }
  const StoreConfig& config() const { return parts_.config; }
  StoreDirectory& directory() { return parts_.directory; }
  GuardedDisk& disk() { return parts_.disk; }
  KnownTime& time() { return parts_.time; }
  LinkNetwork& links() { return parts_.links; }
  bool started_in_maintenance() const { return started_in_maintenance_; }
  const std::optional<DriverHint>& driver_hint() const { return parts_.driver_hint; }
  Admission& admission() { return admission_; }
  RawStore& raw() { return raw_; }
  txn::Leaders& transactional() { return transactional_; }
  Store& store() { return store_; }
  Traffic& traffic() { return traffic_; }
  PolicyKeeper& policy() { return policy_; }
  SettingsKeeper& settings() { return settings_; }
  /// Null in a cluster without a placement driver.
  PdLeader* pd_leader() { return pd_leader_ ? &*pd_leader_ : nullptr; }
  EtcdLeader& etcd_leader() { return etcd_leader_; }
  /// Null where access control is off.
  AccessControl* access() { return access_ ? &*access_ : nullptr; }

 private:
  /// Passes each change of leadership to the listeners for that kind of region: data or PD.
  class Leaderships final : public LeadershipListener {
   public:
    /// `pd` may be null.
    Leaderships(LeadershipListener& raw, LeadershipListener& transactional, LeadershipListener* pd,
                LeadershipListener& etcd)
        : data_{&raw, &transactional}, pd_{pd, &etcd} {}

    void OnLeadershipBegins(Leadership& leadership) override;
    void OnRegionChanged(const Region& region) override;
    void OnLeadershipEnds(RegionId region) override;

   private:
    std::span<LeadershipListener* const> Of(RegionId region);

    /// A region without a placement driver holds every key, so both may decide in one.
    std::array<LeadershipListener*, 2> data_;
    std::array<LeadershipListener*, 2> pd_;
  };

  std::optional<PdLeader> MakePdLeader();
  StoreParts MakeStoreParts();
  Listener& listener();

  const Parts parts_;
  bool is_loaded_ = false;
  bool started_in_maintenance_ = false;
  Listener* listener_ = nullptr;  ///< Null before Start.
  SettingsKeeper settings_;
  PolicyKeeper policy_;
  std::optional<AccessControl> access_;
  Admission admission_;
  TaskGroup raw_reads_;
  RawStore raw_;
  std::optional<PdLeader> pd_leader_;
  EtcdLeader etcd_leader_;
  txn::Leaders transactional_;
  Leaderships leaderships_;
  Store store_;
  Traffic traffic_;
};

}  // namespace orrery
