#pragma once

#include <array>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "api/kv_api.h"
#include "faults/cluster/electorate.h"
#include "faults/invariants/raft_laws.h"
#include "faults/invariants/read_law.h"
#include "faults/invariants/region_laws.h"
#include "faults/scenario/fault_kind.h"
#include "raft/region/observer.h"
#include "runtime/base/time.h"
#include "workloads/workload.h"

namespace orrery::sim {
class SimDisk;
class World;
}  // namespace orrery::sim

namespace orrery::faults {

/// How a replica's state differs from another's, the leader's if it is one of the two: "fewer-pairs", "more-pairs",
/// "pairs" (as many, but others), or "beside-data" (sessions or membership).
std::string_view DivergenceKind(const StateHash& state, const StateHash& leading);

/// The clocks of the stores of `world`, which outlives them.
RaftLaws::Clocks ClocksOf(const sim::World& world);

/// Sees all replicas at once and says when they contradict each other: what no single store can know. Remembers
/// the first contradiction. Facts outlive crashes: what was once applied anywhere holds for ever.
///
///   election-safety       at most one leader per term (Raft, figure 3)
///   state-machine-safety  at one index every replica applies the same entry of the same term
///   replica-divergence    at one index every replica's state has the same hash; of the kinds of DivergenceKind()
///   damaged-replica-ran   a store whose log has damage that its check can see does not open it
///   read-sees-acknowledged  the answer to a read shows all that was acknowledged before it came (ReadLaw)
///
/// and what RaftLaws, RegionLaws and LogDurability list. Where a function names no region, the first one is meant.
class ClusterOracle {
 public:
  /// `clocks` answers for every store; it outlives the oracle.
  explicit ClusterOracle(RaftLaws::Clocks clocks);
  ~ClusterOracle();

  /// The eyes on one store. Lives as long as the oracle.
  StoreObserver* ObserverOf(StoreId store);

  /// The store's log has damage that must be seen at the next start: until its disk is replaced no replica may run.
  void ForbidToRun(StoreId store, bool forbidden);

  /// The store's disk is a new, empty one.
  void OnDiskLost(StoreId store);
  /// Holds what the store's replicas call durable to its disk, which outlives the run (LogDurability).
  void WatchDisk(StoreId store, const sim::SimDisk& disk);

  /// `listener` is told, from within node code, whenever a replica starts, runs a command, applies an entry or installs
  /// a snapshot.
  void OnReplicaChange(std::function<void(StoreId, RegionId)> listener) { on_replica_change_ = std::move(listener); }

  /// The first contradiction is what counts, whoever saw it.
  void Break(std::string law, std::string words, std::string kind = "");
  const LawReport& verdict() const { return verdict_; }
  /// The store whose peer was last seen to become leader in the highest term; invalid before the first election.
  StoreId leader() const { return leader_; }
  /// The same for any region.
  StoreId LeaderOf(RegionId region) const;
  /// The store that led before leader(); invalid before the second one leads.
  StoreId deposed() const { return deposed_; }
  /// How often it came, and where it last did.
  struct Seen {
    uint64_t count = 0;
    StoreId where;
    RegionId region;
  };
  /// The operator has carried out the first of two changes of members, and is about to ask for the second.
  void OnBetweenChanges(RegionId region = kFirstRegion) { Note(Moment::kBetween, LeaderOf(region), region); }
  const Seen& SeenOf(Moment moment) const { return seen_[static_cast<size_t>(moment)]; }
  /// Where any of these moments last came, of those that concern one region.
  RegionId latest_region() const { return latest_region_; }
  /// From now on nothing fails any more.
  void OnHealed() { snapshots_since_healing_.clear(); }
  /// How many snapshots of one region were begun to be sent to the store that was sent most of them.
  Seen SnapshotsSinceHealing() const;
  uint64_t elections() const { return leaders_.size(); }
  /// How often a replica of this store became leader.
  uint64_t LeadershipsOf(StoreId store) const;
  uint64_t entries_applied() const { return entries_.size(); }
  /// How far the store's replica was when it was last heard of; nullopt: it never ran.
  struct Standing {
    bool leads = false;
    bool installing = false;
    LogIndex commit;
    LogIndex applied;
  };
  std::optional<Standing> StandingOf(StoreId store, RegionId region = kFirstRegion) const;
  /// How many snapshots were installed anywhere.
  uint64_t installs() const { return installs_; }
  /// How many entries of the region's log have taken effect anywhere.
  size_t EntriesOf(RegionId region) const;
  /// The peer that won the region's latest election; invalid before the first.
  PeerId LeadingPeerOf(RegionId region) const;
  struct SnapshotCost {
    RegionId region;
    uint64_t chunk_bytes = 1;
    uint64_t sent_bytes = 0;
  };
  /// Of the delivered snapshots, the one that was repeated most for its size.
  const SnapshotCost& costliest_snapshot() const { return costliest_snapshot_; }
  /// How often a replica has hashed its state.
  uint64_t hashes() const { return hashes_; }
  /// The newest that any replica counts by; empty before there is one.
  const Electorate& electorate() const { return ElectorateOf(kFirstRegion); }
  const Electorate& ElectorateOf(RegionId region) const;
  /// Electorate::CanElect for the region's two newest configurations.
  bool CanElect(RegionId region, const std::set<StoreId>& stores) const;
  const RegionLaws& region_laws() const { return region_laws_; }
  /// As RegionLaws::OnRemoved.
  void OnStoreRemoved(StoreId store) { region_laws_.OnRemoved(store); }

 private:
  class Eyes;
  using Place = std::pair<RegionId, LogIndex>;
  struct Entry {
    Term term;
    uint64_t hash = 0;
    StoreId first_seen;
  };

  void OnDamagedRan(StoreId store);
  void OnConf(RegionId region, LogIndex applied, const Electorate& electorate);
  void Note(Moment moment, StoreId store, RegionId region);
  void OnLeader(StoreId store, RegionId region, PeerId peer, Term term);
  void OnApplied(StoreId store, Place place, Term term, uint64_t hash);
  void OnStateHash(StoreId store, Place place, const StateHash& state);

  std::map<StoreId, std::unique_ptr<Eyes>> eyes_;
  std::map<std::pair<RegionId, Term>, PeerId> leaders_;
  std::map<StoreId, uint64_t> leaderships_;
  std::map<Place, Entry> entries_;
  std::map<Place, std::pair<StateHash, StoreId>> states_;
  StoreId leader_;
  StoreId deposed_;
  std::array<Seen, kMomentCount> seen_;
  RegionId latest_region_ = kFirstRegion;
  uint64_t installs_ = 0;
  std::map<std::pair<StoreId, RegionId>, uint64_t> snapshots_since_healing_;
  Term highest_term_;
  struct Voters {
    Electorate electorate;
    Electorate previous;
    LogIndex at;  ///< How far the replica was that was seen to count by it first.
  };
  std::map<RegionId, Voters> voters_;
  struct Led {
    Term term;
    StoreId leader;
    PeerId peer;
  };
  std::map<RegionId, Led> led_;
  std::function<void(StoreId, RegionId)> on_replica_change_ = [](StoreId, RegionId) {};
  uint64_t hashes_ = 0;
  SnapshotCost costliest_snapshot_;
  LawReport verdict_;
  RaftLaws::Clocks clocks_;
  RaftLaws raft_laws_;
  RegionLaws region_laws_;
  ReadLaw read_law_;
};

}  // namespace orrery::faults
