#pragma once

#include <algorithm>
#include <functional>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "faults/cluster/cluster_operator.h"
#include "faults/cluster/damage_ledger.h"
#include "faults/cluster/low_space.h"
#include "faults/cluster/machines.h"
#include "faults/invariants/invariant_list.h"
#include "faults/invariants/maintenance_invariant.h"
#include "faults/invariants/oracles.h"
#include "faults/run/failure.h"

namespace orrery::faults {

/// A cluster in a simulated world: its machines, an operator, client processes, and a stranger who belongs to nobody.
/// Knows what each store is to the cluster, runs the invariants, and boots stores that have exited. What to break, and
/// when, is the nemesis's.
class SimCluster {
 public:
  static constexpr Duration kRestartAfterExit = milliseconds(500);

  /// `world` outlives the cluster and is empty. Nodes are added and booted; nothing has run yet.
  SimCluster(sim::World& world, const ClusterShape& shape);
  /// A drill's cluster, which has no client but the operator. Nothing is booted. The nodes of `site` may exist, and
  /// must then be down. `earlier` is the cluster that ran in this world before, or null. It is retired.
  SimCluster(sim::World& world, const ClusterShape& shape, ClusterSite site, SimCluster* earlier);
  SimCluster(const SimCluster&) = delete;
  SimCluster& operator=(const SimCluster&) = delete;

  sim::World& world() { return world_; }
  const ClusterShape& shape() const { return shape_; }
  const ClusterSite& site() const { return site_; }
  Machines& machines() { return machines_; }
  DamageLedger& damage() { return damage_; }
  LowSpace& low_space() { return low_space_; }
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
    machines_.AllowOldReleases(false);
    machines_.stray_settings().Allow(false);
    invariants_.OnHealed();
  }
  bool healed() const { return healed_; }
  ClientHost& Client(uint32_t index) { return *clients_.at(index); }
  /// The id in the cluster file of a world's first cluster.
  static ClusterId Id() { return ClusterSite().id; }
  static NodeId ClientNode(uint32_t index) { return ClientNodeOf(index); }
  static Member AsMember(StoreId store) { return {.store = store, .address = AddressOf(store)}; }
  /// Where stores serve Redis' clients, if they do.
  std::vector<std::string> RedisAddresses() const;
  /// The password that they require there.
  static std::string RedisPassword() { return kSimulatedRedisPassword; }
  /// Where the store serves TiKV's clients, if it does.
  TikvAddresses GrpcAddressesOf(StoreId store) const { return TikvAddressesOf(store); }
  /// Empty unless the shape has labels, zones or shards.
  std::map<std::string, std::string> LabelsOf(StoreId store) const { return faults::LabelsOf(shape_, store); }

  /// Whether clients were told of `store` when they began; of others they hear from it.
  bool KnownToClients(StoreId store) const { return store.value() <= shape_.stores; }

  /// Every store, members or not, by id. With ClusterSite::has_issued_ids, those that the machines have last been.
  const std::vector<StoreId>& stores() const { return stores_; }
  const std::set<StoreId>& members() const { return operator_.members(); }
  /// The stores that may hold replicas: the members, or with a placement driver all that were not switched off.
  std::set<StoreId> Holders() const;

  /// As its directory says.
  bool IsInMaintenance(StoreId store) const;
  /// To be told of what the operator is allowed.
  MaintenanceInvariant& maintenance() { return maintenance_; }
  MaintenanceInvariant::Electorates Electorates() const;

  /// Boots the machines, and then the operator's process, as far as they are down.
  void BootAll();
  /// The disk is empty from now on, and the store is a new one when it is booted. Requires: down.
  void WipeDisk(StoreId store);

  /// With a placement driver: whether enough stores would be left for all replicas without this one.
  bool MayLeave(StoreId store) const;
  /// The store is being removed: it may be refused when it starts, and no longer counts for MayLeave.
  void SetLeaving(StoreId store) { leaving_.insert(store); }
  /// As DamageLedger::SwitchOff. The store is no longer leaving.
  void SwitchOff(StoreId store);
  /// Whether the placement driver gives a silent store up soon enough for a run to wait for it.
  bool ReplacesDownStores() const;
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

  /// Runs `body` in a fiber of the stranger's process.
  void RunOnStranger(FiberName name, std::function<void(ClientHost&)> body);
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
  /// Whether each running store has the address of every other one. A store hears of a new one with its next report.
  bool StoresKnowEachOther() const;
  /// Where things stand still when nothing gets on any more. Looks again after `patience`, so that whoever is about to
  /// follow has followed. The first that holds: "store-down", "no-leader", "installing" (a whole member puts a
  /// snapshot in the place of its state), "member-behind" (one has not applied what somebody knew to be committed),
  /// "operator" (it has a change of members under way), "clients".
  std::string_view Standstill(Duration patience);

  /// To be called after every event: runs the invariants, and notes which damage has been repaired. Cheap.
  void AfterEvent();

  /// From now on the store may end itself with this code.
  void ExpectExit(StoreId store, StatusCode code) { expected_exits_.emplace(store, code); }
  /// A store ended itself without a fault that explains it. Empty if that never happened.
  const std::string& unexplained_exit() const { return unexplained_exit_; }
  const Status& unexplained_reason() const { return unexplained_reason_; }
  /// Runs the world and the invariants for `span`, or until `until` holds, which may be empty. Returns the first
  /// violation or unexplained exit, and stops there. For drills.
  std::optional<Failure> RunChecked(Duration span, const std::function<bool()>& until);
  /// While this is on, RunChecked does not call AfterEvent. The observers of the stores still report.
  void SkipInvariants(bool skips) { skips_invariants_ = skips; }

  /// Called by the operator, from within its turn.
  void OnInitialised();
  /// `listener` is told whenever a machine has found its place by joining, before its store starts.
  void OnPlace(std::function<void(StoreId machine, const joining::Place&)> listener) {
    on_place_ = std::move(listener);
  }

  // Shorthands for functions of Machines.
  void HoldDown(StoreId store, bool held) { machines_.HoldDown(store, held); }
  void EnsureUp(StoreId store) { machines_.EnsureUp(store); }
  void StartAsExisting(StoreId store) { machines_.StartAsExisting(store); }

  // Shorthands for functions of DamageLedger.
  const std::set<StoreId>& damaged() const { return damage_.damaged(); }
  uint64_t replaced() const { return damage_.replaced(); }
  bool MayDamage(StoreId store) const { return damage_.MayDamage(store); }
  bool TryShrink(RegionId region) { return damage_.TryShrink(region); }
  void MarkDamaged(StoreId store) { damage_.MarkDamaged(store); }
  void MarkRotten(StoreId store) { damage_.MarkRotten(store); }
  void MarkMustRefuse(StoreId store) { damage_.MarkMustRefuse(store); }
  void LoseDisk(StoreId store) { damage_.LoseDisk(store); }
  void AskToReplaceDamaged(StoreId store) { damage_.ReplaceIfDamaged(store); }

  // Shorthands for functions of ClusterOperator.
  void Initialise() { operator_.Initialise(); }
  bool initialised() const { return operator_.initialised(); }
  Status Found(AdminClient& admin, Deadline deadline) { return operator_.Found(admin, deadline); }
  void AskToReplace(StoreId old_store, StoreId new_store) { operator_.AskToReplace(old_store, new_store); }
  void AskToReadd(StoreId store) { operator_.AskToReadd(store); }
  void AskToTransfer(StoreId to) { operator_.AskToTransfer(to); }
  void AskToCompact(StoreId store) { operator_.AskToCompact(store); }
  void CompareReplicas(Duration patience, std::function<void(LawReport)> done) {
    operator_.CompareReplicas(patience, std::move(done));
  }
  void RunOnOperator(FiberName name, ClusterOperator::Job body) { operator_.Spawn(name, std::move(body)); }
  bool OperatorIdle() const { return operator_.idle(); }

 private:
  void AddClients();
  void IssueCertificates();
  /// How long after the initialisation the spare is first switched on. Nullopt: it is on from the start.
  std::optional<Duration> LatenessOf(StoreId store) const;
  void OnPlaceFound(StoreId machine, const joining::Place& place);
  void OnStart(Runtime& runtime, StoreConfig& config);
  void OnExit(StoreId store, const sim::NodeExit& exit, std::optional<Duration> next_step_after);
  bool Explains(StoreId store, const Status& reason);
  /// Whether `store` ran as an old release and was refused in one of the ways that a finalization entails.
  bool IsRefusedAsOld(StoreId store, const Status& reason) const;
  /// Whether its process is up, and is the store rather than the search for its place.
  bool Runs(StoreId store) const { return world_.IsUp(NodeIdOf(store)) && !machines_.IsSearching(store); }

  sim::World& world_;
  const ClusterShape shape_;
  const ClusterSite site_;
  std::vector<StoreId> stores_;
  ClusterOracle oracle_;
  Invariants invariants_{*this};
  MaintenanceInvariant maintenance_;
  Machines machines_;
  DamageLedger damage_{*this};
  LowSpace low_space_{world_, shape_.options.reserve_bytes};
  ClusterOperator operator_{*this};
  std::vector<ClientHost*> clients_;
  ClientHost* stranger_ = nullptr;
  std::function<void(StoreId, const joining::Place&)> on_place_;
  std::map<std::pair<NodeId, NodeId>, Duration> flapping_until_;
  std::set<StoreId> leaving_;
  bool healed_ = false;
  bool skips_invariants_ = false;
  uint64_t versions_at_founding_ = 0;  ///< How often the placement driver had proposed one by then.
  std::set<std::pair<StoreId, StatusCode>> expected_exits_;
  std::string unexplained_exit_;
  Status unexplained_reason_;
};

}  // namespace orrery::faults
