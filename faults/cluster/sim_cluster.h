#pragma once

#include <algorithm>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "faults/capsule/fault_entry.h"
#include "faults/cluster/client_host.h"
#include "faults/cluster/region_budget.h"
#include "faults/invariants/invariant_list.h"
#include "faults/invariants/maintenance_invariant.h"
#include "faults/invariants/membership_law.h"
#include "faults/invariants/oracles.h"
#include "faults/scenario/placement_shape.h"
#include "server/store_config.h"
#include "sim/world.h"

namespace orrery::faults {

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
  /// While the cluster is founded, the disk of one founder is so many times slower; an invalid id: nobody's.
  StoreId slow_founder;
  uint32_t slow_founder_factor = 1;
  StoreOptions options;
  /// Not 0: at each start, a store draws its own options from this seed (DrawOwnStoreOptions).
  uint32_t options_seed = 0;
  /// Not 0: fibers yield after so many units of work (SliceLimit).
  uint32_t slice_units = 0;
  /// Stores encrypt their disks, and get a new master key at each start.
  bool encrypted = false;
  /// The operator raises the cluster version right after founding, as `ctl init` does.
  bool finalized = false;
  /// At each start, a store may run as release 00001bd (StoreConfig::version_max), until the faults are healed.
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
  /// Of the operator and all clients, which then speak our own protocol. Without it each draws its own.
  std::optional<ClientOptions> client_options;
  /// May be null. Adjusts a store's configuration each time it boots; it cannot replace the observers.
  std::function<void(StoreConfig&)> configure;

  /// Of each region, with a placement driver.
  uint32_t replicas() const { return std::min(driver.replicas, stores); }
  /// Stores admit no more requests than there are clients, who may keep each other waiting for as long as they like.
  bool crowded() const { return options.requests_max <= clients; }
};

/// A cluster in a simulated world: its stores, an operator, client processes, and a stranger who belongs to nobody.
/// Knows what each store is to the cluster, boots stores that ended, and replaces those that lost what they had
/// promised. What to break, and when, is the nemesis's.
class SimCluster {
 public:
  /// `world` outlives the cluster and is empty. Nodes are added and booted; nothing has run yet.
  SimCluster(sim::World& world, const ClusterShape& shape);
  SimCluster(const SimCluster&) = delete;
  SimCluster& operator=(const SimCluster&) = delete;

  /// Begins the initialisation by the operator; initialised() tells when it is done.
  void Initialise();
  bool initialised() const { return initialised_; }
  /// One attempt at the first step of that: tells the founders who they are. From then on they boot as existing stores.
  /// Suspends. Errors as of AdminClient::Initialise.
  Status Found(AdminClient& admin, Deadline deadline);

  sim::World& world() { return world_; }
  const ClusterShape& shape() const { return shape_; }
  const ClusterOracle& oracle() const { return oracle_; }
  ClusterOracle& oracle() { return oracle_; }
  Invariants& invariants() { return invariants_; }
  /// A law is broken that others watch over.
  void Break(std::string law, std::string words, std::string kind) {
    oracle_.Break(std::move(law), std::move(words), std::move(kind));
  }
  /// From now on nothing fails any more.
  void OnHealed() {
    healed_ = true;
    invariants_.OnHealed();
  }
  bool healed() const { return healed_; }
  ClientHost& Client(uint32_t index) { return *clients_.at(index); }
  static ClusterId Id();
  static NodeId ClientNode(uint32_t index) { return ClientNodeOf(index); }
  static Member AsMember(StoreId store) { return {.store = store, .address = AddressOf(store)}; }
  /// Where stores serve Redis' clients, if they do.
  std::vector<std::string> RedisAddresses() const;
  /// The password that they require there.
  static std::string RedisPassword() { return "simulated"; }
  /// Where the store serves TiKV's clients, if it does.
  TikvAddresses GrpcAddressesOf(StoreId store) const;
  /// Numbered from 1.
  uint64_t HostOf(StoreId store) const;
  /// Empty unless the shape has labels, zones or shards.
  std::map<std::string, std::string> LabelsOf(StoreId store) const;

  /// Whether clients were told of `store` when they began; of others they hear from it.
  bool KnownToClients(StoreId store) const { return store.value() <= shape_.stores; }

  /// Every store, members or not, by id.
  const std::vector<StoreId>& stores() const { return stores_; }
  const std::set<StoreId>& members() const { return members_; }
  /// The stores that may hold replicas: the members, or with a placement driver all that were not switched off.
  std::set<StoreId> Holders() const;
  /// Members whose durable state cannot be trusted until they are replaced: lost disks, rotten bytes.
  const std::set<StoreId>& damaged() const { return damaged_; }
  /// Whether one more member may lose durable state: what Raft promises to survive is a minority of them.
  bool MayDamage(StoreId store) const;
  /// Says that `store` was given damage it may notice at any time. Requires: a member.
  void MarkDamaged(StoreId store);
  /// The same for damage that checksums show. Where stores scrub and rebuild themselves, the operator leaves it to
  /// them.
  void MarkRotten(StoreId store);
  /// The operator will replace those too.
  void StopAwaitingRebuilds() { rebuilding_.clear(); }
  /// Says that the damage of `store` must be noticed when it starts. Requires: down.
  void MarkMustRefuse(StoreId store) {
    refusing_.insert(store);
    oracle_.ForbidToRun(store, true);
  }
  /// From now on, the data that a store gives up fills `percent` of its disk, not counting the reserve, until the store
  /// deletes it. That outlasts the healing. kConflict if the stores keep no reserve.
  Status TightenDisks(uint32_t percent);

  /// As its directory says.
  bool IsInMaintenance(StoreId store) const;
  /// To be told of what the operator is allowed.
  MaintenanceInvariant& maintenance() { return maintenance_; }
  MaintenanceInvariant::Electorates Electorates() const;

  /// While a store is held down it is not booted when it ends.
  void HoldDown(StoreId store, bool held);
  /// Boots it if it is down.
  void EnsureUp(StoreId store);
  /// The disk is empty from now on, and the store is a new one when it is booted. Requires: down.
  void WipeDisk(StoreId store);
  /// Until its disk is wiped again, it boots without StartMode::kNew.
  void StartAsExisting(StoreId store) { fresh_.erase(store); }
  /// The disk is empty from now on and the store comes back as a new one. Requires: MayDamage or no member.
  void LoseDisk(StoreId store);

  /// With a placement driver: whether enough stores would be left for all replicas without this one.
  bool MayLeave(StoreId store) const;
  /// The store is being removed: it may be refused when it starts, and no longer counts for MayLeave.
  void SetLeaving(StoreId store) { leaving_.insert(store); }
  /// The store loses power and never starts again. Requires: a placement driver.
  void SwitchOff(StoreId store);
  /// Whether the placement driver gives a silent store up soon enough for a run to wait for it.
  bool ReplacesDownStores() const;
  /// Before the operator takes a voter from a region. False: a store is damaged, so the region needs them all.
  bool TryShrink(RegionId region);
  /// A disk reports little free space for so long. Stores may act on that for some seconds more.
  void OnSpaceLow(Duration lasts) { space_low_until_ = std::max(space_low_until_, world_.Now() + lasts + seconds(10)); }
  bool IsSpaceLow() const { return world_.Now() < space_low_until_; }
  /// The link fails again and again for so long, and counts as broken meanwhile.
  void OnLinkFlaps(NodeId a, NodeId b, Duration lasts) {
    Duration& until = flapping_until_[std::minmax(a, b)];
    until = std::max(until, world_.Now() + lasts);
  }
  bool IsFlapping(NodeId a, NodeId b) const {
    const auto until = flapping_until_.find(std::minmax(a, b));
    return !healed_ && until != flapping_until_.end() && world_.Now() < until->second;
  }
  /// The operator has carried out the first of two changes of the region's members.
  void OnBetweenChanges(RegionId region) { oracle_.OnBetweenChanges(region); }
  /// Empty if placement is done: every region has as many voters as configured, no learner, and nothing on a store that
  /// was switched off, and every founder that is left votes in the driver's group. Else the first thing that is wrong.
  std::string Misplaced() const;

  /// One thing at a time, in the order asked for, by the operator. Replacements are repeated until they have
  /// succeeded; the others are tried once, and left out if the operator has much to do.
  void AskToReplace(StoreId old_store, StoreId new_store);
  /// A member whose state cannot be trusted loses its disk and comes back as a new one, if it did not already.
  void AskToReplaceDamaged(StoreId store);
  void AskToTransfer(StoreId to);
  /// Removes a member and, once it is gone, adds it again under the life it had. One that is held down is booted once
  /// it was removed, and hears of it last.
  void AskToReadd(StoreId store);
  void AskToCompact(StoreId store);
  /// Runs `body` in a fiber of the operator's process, whose client is patient: unlike those of the workloads it gives
  /// a store the time that a large scan takes.
  void RunOnOperator(FiberName name, std::function<void(ClientHost&)> body);
  /// Runs `body` in a fiber of the stranger's process.
  void RunOnStranger(FiberName name, std::function<void(ClientHost&)> body);
  /// The operator has leadership handed over just now.
  bool Transferring() const { return transferring_; }
  bool OperatorIdle() const { return operator_jobs_.empty() && !operator_busy_; }
  /// Every member is up and none is damaged.
  bool Whole() const;
  /// Every region that there is, the placement driver's, too.
  std::vector<RegionId> Regions() const;
  /// The stores that shall have a replica of it.
  std::set<StoreId> ReplicasOf(RegionId region) const;
  /// The highest position that one of these knows to be committed.
  LogIndex Committed(RegionId region) const;
  using Positions = std::map<RegionId, LogIndex>;
  Positions Committed() const;
  /// Whether every replica has applied everything up to there.
  bool AllApplied(const Positions& positions) const;
  /// What keeps it from being whole, for reports.
  std::string WhyNotWhole() const;
  /// Where things stand still when nothing gets on any more. Looks again after `patience`, so that whoever is about to
  /// follow has followed. The first that holds: "store-down", "no-leader", "installing" (a whole member puts a
  /// snapshot in the place of its state), "member-behind" (one has not applied what somebody knew to be committed),
  /// "operator" (it has a change of members under way), "clients".
  std::string_view Standstill(Duration patience);
  /// Compares the replicas' contents through the operator; `done` gets the verdict (kUndecided: it could not be
  /// compared before `deadline`). First calls Invariant::AtEnd. Between events only.
  void CompareReplicas(Duration patience, std::function<void(LawReport)> done);

  /// To be called after every event: runs the invariants, and notes which damage has been repaired. Cheap.
  void AfterEvent();

  /// From now on the store may end itself with this code.
  void ExpectExit(StoreId store, StatusCode code) { expected_exits_.emplace(store, code); }
  /// A store ended itself without a fault that explains it. Empty if that never happened.
  const std::string& unexplained_exit() const { return unexplained_exit_; }
  const Status& unexplained_reason() const { return unexplained_reason_; }
  uint64_t replaced() const { return replaced_; }

 private:
  using OperatorJob = std::function<void(ClientHost&)>;
  using Checksums = std::vector<std::pair<StoreId, ChecksumResponse>>;

  void AddStore(StoreId store);
  /// For a store that is starting; without observers.
  StoreConfig ConfigOf(StoreId store, Runtime& runtime);
  void IssueCertificates();
  /// False unless every store has them by `deadline`. Suspends.
  bool CreateUsers(ClientHost& host, Deadline deadline);
  /// For a store that is starting.
  uint32_t DrawRelease(StoreId store, Runtime& runtime);
  /// Whether `store` ran as the old release and was refused in one of the ways that a finalization entails.
  bool IsRefusedAsOld(StoreId store, const Status& reason) const;
  /// With a placement driver, damage ends when no region counts on what the store has lost.
  void LookAtRepairs();
  /// Notices that the store has given up its data. Called from within a turn.
  void OnDirectoryOpen(StoreId store);
  /// The store has chosen to leave, for a while or for good; `what` says how.
  void OnLeavesForRepair(StoreId store, std::string_view what);
  void LookAtDamagedStores();
  void OnExit(const sim::NodeExit& exit);
  bool Explains(StoreId store, const Status& reason);
  void BootLater(StoreId store, Duration after);
  void Enqueue(OperatorJob job);
  void RunOperator(ClientHost& host);
  void ReplaceUntilDone(ClientHost& host, StoreId old_store, StoreId new_store);
  void ReaddUntilDone(ClientHost& host, StoreId store);
  /// How often the members other than this one were booted.
  uint64_t BootsWithout(StoreId store) const;
  /// Whether the members are still those that the last change left.
  void CheckMembersStand(const MembersResponse& now);
  /// Boots a store that was held down. Called from within a turn.
  void Release(StoreId store);
  /// Of all members, for one region. Suspends.
  Result<Checksums> AskChecksums(ClientHost& host, RegionId region);
  /// Every region's replicas. `settled`: whether they could be compared.
  LawReport CompareOnce(ClientHost& host, bool* settled);
  LawReport CompareRegion(ClientHost& host, RegionId region, bool* settled);
  static std::string AddressOf(StoreId store) { return "store" + ToString(store) + ":1"; }

  sim::World& world_;
  ClusterShape shape_;
  ClusterOracle oracle_;
  Invariants invariants_{*this};
  RegionBudget budget_;
  MembershipLaw membership_law_;
  std::vector<StoreId> stores_;
  std::set<StoreId> members_;
  std::set<StoreId> damaged_;
  std::set<StoreId> rotten_;      ///< Their disks hold damage: they may find corruption. A new disk holds none.
  std::set<StoreId> rebuilding_;  ///< Those of them that must get rid of it by themselves,
  std::set<StoreId> refusing_;    ///< and those that must notice it at their next start.
  std::map<StoreId, Incarnation> incarnations_;  ///< As they were last opened.
  std::map<StoreId, uint64_t> damage_looks_;
  MaintenanceInvariant maintenance_;
  std::set<StoreId> unable_to_start_;  ///< They have given up data that could not be opened, so they had no choice.
  uint64_t failed_starts_ = 0;
  struct TightDisk {
    std::string quarantined_file;
    uint64_t size_bytes = 0;
  };
  uint32_t tight_percent_ = 0;  ///< 0: disks have no limit.
  std::map<StoreId, TightDisk> tight_disks_;
  std::map<std::pair<NodeId, NodeId>, Duration> flapping_until_;
  std::set<StoreId> held_down_;
  std::set<StoreId> leaving_;
  std::set<StoreId> absent_;                ///< Switched off for good.
  std::map<StoreId, uint64_t> disks_lost_;  ///< How often.
  std::set<StoreId> fresh_;                 ///< Boot as new: their disk is empty.
  std::vector<ClientHost*> clients_;
  ClientHost* operator_ = nullptr;
  ClientHost* stranger_ = nullptr;
  std::vector<OperatorJob> operator_jobs_;
  bool operator_busy_ = false;
  bool transferring_ = false;
  bool initialised_ = false;
  bool healed_ = false;
  std::set<StoreId> old_release_;  ///< As they were last started.
  uint64_t replaced_ = 0;
  Duration space_low_until_{0};
  /// How often each was scheduled to boot or to retire, for names: one store's shift no other's.
  std::map<StoreId, uint64_t> boots_asked_;
  std::map<StoreId, uint64_t> retirements_;
  std::set<std::pair<StoreId, StatusCode>> expected_exits_;
  std::string unexplained_exit_;
  Status unexplained_reason_;
};

}  // namespace orrery::faults
